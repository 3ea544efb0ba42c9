#include "actors/coordinator/images/image_retirement.hpp"

#include "actors/coordinator/images/image_versions.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace {

constexpr std::int64_t seconds_per_day = 86400;
constexpr std::int64_t retirement_days_max = 3650;

struct image_use {
  image_version which;
  std::int64_t last_attested = 0;
  std::int64_t retire_after_days = 0;
  bool is_enforced = true;
};

/// Returns the images with the latest use that any node knows, or none unless all nodes answered.
std::vector<image_use> uses_in(const target_outcomes& answers) {
  std::map<std::string, image_use> by_object;
  for (const auto& answer : answers) {
    const auto parsed = json::parse_any(answer.body);
    if (!answer.ok || !parsed || !parsed->is_array())
      return {};
    for (const auto& item : parsed->get_array()) {
      const auto& image = json::object_in(item);
      const auto object = json::text_of(image, "name");
      auto& use = by_object[object];
      use.which = version_in(object, image);
      use.last_attested = std::max(use.last_attested, json::number_of(image, "last_attested"));
      use.retire_after_days = std::clamp<std::int64_t>(json::number_of(image, "retire_after_days"),
                                                       0, retirement_days_max);
      use.is_enforced = !json::is_true(image, "audit_only");
    }
  }
  std::vector<image_use> out;
  for (auto& [object, use] : by_object)
    out.push_back(std::move(use));
  return out;
}

std::vector<image_use> expired_versions(const std::vector<image_use>& all, std::int64_t now) {
  std::vector<image_use> out;
  for (const auto& one : all) {
    const auto replaces_it = [&one](const image_use& other) {
      return other.is_enforced && other.which.name == one.which.name &&
             comes_before(other.which, one.which);
    };
    if (one.retire_after_days != 0 && one.last_attested > 0 &&
        now - one.last_attested >= one.retire_after_days * seconds_per_day &&
        std::ranges::any_of(all, replaces_it))
      out.push_back(one);
  }
  return out;
}

} // namespace

later<void> retire_unused_images(const rooms& in, std::string cluster) {
  const auto nodes = in.authorities.nodes_of(cluster);
  if (!nodes)
    co_return;
  const auto answers = co_await nodes->ask_all({"GET", "/attestation/v1/images"});
  for (const auto& one : expired_versions(uses_in(answers), in.now())) {
    const auto erased = co_await nodes->erase("base-images", one.which.object);
    if (!erased && erased.failure().check == protocol::unconfirmed_check)
      continue; // A host may still need it.
    audit_record record;
    record.actor = "coordinator";
    record.action = "custos:BaseImages.retire";
    record.object = cluster + "/" + one.which.object;
    record.detail = "not used for " + std::to_string(one.retire_after_days) + " days";
    in.audit(record.ended(erased));
  }
}

} // namespace custos::coordinator
