#include "runtime/host/boot_records.hpp"

#include "adapters/crypto/crypto.hpp"
#include "messages/protocol/host_report.hpp"
#include "runtime/program/log.hpp"

#include "messages/protocol/checked_document.hpp"
#include <boost/json.hpp>
#include <cstdlib>

namespace custos::runtime {

namespace bj = boost::json;
using protocol::name_of;
using protocol::reported_check;

namespace {

constexpr const char* boot_check_key = "next-boot/check";
constexpr const char* boot_announcement_key = "next-boot/announcement";
constexpr const char* without_root_member = "without_root";
constexpr const char* root_volumes_key = "volumes/root";
constexpr const char* data_volumes_key = "volumes/data";

} // namespace

boot_records::boot_records(std::shared_ptr<rocksdb::kv_store> store, clock_source now)
    : store_(std::move(store)), now_(std::move(now)), check_(load(boot_check_key)),
      announcement_(load(boot_announcement_key)), root_volumes_(load(root_volumes_key)),
      data_volumes_(load(data_volumes_key)) {}

bj::object boot_records::load(const char* key) const {
  const auto kept = store_->get(key);
  if (kept && !*kept)
    return {};
  auto parsed = kept ? json::parse_any(as_text(**kept)) : result<bj::value>(kept.failure());
  if (parsed && parsed->is_object())
    return std::move(parsed->get_object());
  log_warning("host.boot_record", {{"detail", std::string(key) + " cannot be read"}});
  return {};
}

void boot_records::keep(const char* key, bj::object& record, bj::object value) {
  const std::lock_guard guard(mutex_);
  if (record == value)
    return;
  record = std::move(value);
  rocksdb::write_batch batch;
  batch.put(key, std::string_view(bj::serialize(record)));
  if (const auto written = store_->write(batch); !written)
    log_warning("host.boot_record", {{"detail", written.failure().message}});
}

result<void> boot_records::set_check(json::object& report) {
  bj::object value;
  if (report.has("comes_back")) {
    CUSTOS_TRY(const auto answer, report.string("comes_back", boot_problem_bytes_max));
    if (answer != "yes" && answer != "no" && answer != "unknown")
      return field_error(errc::invalid_argument, "/comes_back", "expected yes, no or unknown");
    CUSTOS_TRY(const bool stale, report.boolean("stale_initramfs"));
    CUSTOS_TRY(const auto problem, report.string("problem", boot_problem_bytes_max));
    CUSTOS_TRY(const auto waits, report.optional_boolean("awaits_approval"));
    CUSTOS_TRY(const auto boot, report.optional_string("accepted_boot", boot_problem_bytes_max));
    value = protocol::encode(reported_check{answer, stale, problem, now_(), waits, boot});
    if (report.has(without_root_member))
      value[without_root_member] = true;
  }
  keep(boot_check_key, check_, std::move(value));
  return {};
}

bj::object boot_records::check() const {
  const std::lock_guard guard(mutex_);
  auto out = check_;
  out.erase(without_root_member);
  const auto last = protocol::decode<reported_check>(out);
  if (last.comes_back == "yes" && std::abs(now_() - last.checked) > boot_check_age_s_max) {
    out[name_of<&reported_check::comes_back>] = "unknown";
    out[name_of<&reported_check::problem>] =
        std::string("the last check is more than three hours old. Run `custos-host check-boot`, "
                    "and see that custos-refresh-") +
        (has_checked_root() ? "root" : "volumes") + ".timer is active";
  }
  return out;
}

result<void> boot_records::set_volumes(json::object& report) {
  CUSTOS_TRY(const auto kind, report.string("kind", boot_problem_bytes_max));
  CUSTOS_TRY(const auto rekey, report.optional_integer("rekey", 0, INT64_MAX));
  bj::object value;
  if (rekey) {
    value["rekey"] = *rekey;
    CUSTOS_TRY(value["has_old_keys"], report.boolean("has_old_keys"));
  }
  if (report.has("held_keys")) {
    CUSTOS_TRY(const auto items, report.array("held_keys", protocol::reported_volumes_max));
    bj::array held;
    for (const auto& item : items) {
      CUSTOS_TRY(auto one, item.as_object());
      CUSTOS_TRY(auto key, protocol::checked<protocol::held_key>(
                               std::move(one), {.text_bytes_max = boot_problem_bytes_max}));
      held.emplace_back(std::move(key));
    }
    value["held_keys"] = std::move(held);
  }
  if (kind == "root")
    keep(root_volumes_key, root_volumes_, std::move(value));
  else
    keep(data_volumes_key, data_volumes_, std::move(value));
  return {};
}

std::set<protocol::held_key> boot_records::keys_of_volumes() const {
  const std::lock_guard guard(mutex_);
  std::set<protocol::held_key> out;
  for (const auto* const record : {&root_volumes_, &data_volumes_})
    for (const auto& one : json::array_of(*record, "held_keys"))
      out.insert(protocol::decode<protocol::held_key>(json::object_in(one)));
  return out;
}

bool boot_records::has_checked_root() const {
  return !check_.empty() && !check_.contains(without_root_member);
}

bool boot_records::has_bound_root() const {
  const std::lock_guard guard(mutex_);
  return !root_volumes_.empty() || has_checked_root();
}

protocol::reported_rekey boot_records::volumes_after(std::int64_t rekey) const {
  const std::lock_guard guard(mutex_);
  const auto is_outdated = [rekey](const bj::object& record) {
    return json::number_of(record, "rekey") < rekey;
  };
  // An earlier release has reported only the check of its root volumes.
  const bool has_root = !root_volumes_.empty() || has_checked_root();
  return {.number = rekey,
          .unchecked_volumes = (has_root && is_outdated(root_volumes_)) ||
                               (!data_volumes_.empty() && is_outdated(data_volumes_)),
          .old_root_volumes = json::is_true(root_volumes_, "has_old_keys"),
          .old_data_volumes = json::is_true(data_volumes_, "has_old_keys")};
}

void boot_records::set_announcement(const std::string& digest, const next_boot_answer& answer) {
  bj::object record{{"digest", digest},
                    {"accepted", answer.accepted},
                    {"detail", answer.detail},
                    {"waiting", answer.waiting}};
  if (!answer.accepted_boot.empty())
    record["accepted_boot"] = answer.accepted_boot;
  // An approval can be undone, so the hourly check must keep asking about such a boot.
  if (const auto last = announcement();
      answer.accepted && json::text_of(last, "digest") == digest &&
      (json::is_true(last, "waiting") || json::is_true(last, "approved")))
    record["approved"] = true;
  keep(boot_announcement_key, announcement_, std::move(record));
}

bj::object boot_records::announcement() const {
  const std::lock_guard guard(mutex_);
  return announcement_;
}

} // namespace custos::runtime
