#include "actors/coordinator/changes/returning_images.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/images/image_firmware.hpp"
#include "actors/coordinator/images/image_versions.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

bool writes_image(const protocol::config_write& one) {
  return one.kind == object_kind::base_image && !one.document.empty();
}

/// Returns the versions of this image that the writes leave as they are.
std::vector<stored_image> unwritten_versions(const std::vector<stored_image>& stored,
                                             const std::string& image,
                                             const protocol::config_writes& writes) {
  std::vector<stored_image> out;
  for (const auto& one : stored) {
    const auto is_it = [&one](const protocol::config_write& write) {
      return write.kind == object_kind::base_image && write.name == one.object;
    };
    if (version_in(one.object, one.document).name == image && std::ranges::none_of(writes, is_it))
      out.push_back(one);
  }
  return out;
}

/// Returns whether `other` lists an approval or a withdrawal that `before` has and `after` lacks.
bool keeps_ended_entry(const boost::json::object& other, const boost::json::object& before,
                       const boost::json::object& after) {
  for (const auto* const list : {"firmware", "withdrawn_firmware", "parts", "withdrawn_parts"})
    for (const auto& entry : json::array_of(before, list))
      if (std::ranges::count(json::array_of(after, list), entry) == 0 &&
          std::ranges::count(json::array_of(other, list), entry) != 0)
        return true;
  return false;
}

void align_write(protocol::config_write& write, const std::vector<stored_image>& stored,
                 image_writes& all) {
  const auto document = stored_object(write.document);
  const auto name = version_in(write.name, document).name;
  const auto current = std::ranges::find(stored, write.name, &stored_image::object);
  cluster::editable<base_image> image(document);
  for (const auto& other : unwritten_versions(stored, name, all.writes)) {
    if (current == stored.end()) {
      take_withdrawals(image, cluster::editable<base_image>(other.document));
    } else if (keeps_ended_entry(other.document, current->document, document)) {
      auto warning =
          "version " + version_in(other.object, other.document).version + " of " + name +
          " keeps its own copy of this approval or withdrawal. See `custos image firmware ";
      warning.append(text::shell_operand(name)).append("`");
      if (std::ranges::count(all.warnings, warning) == 0)
        all.warnings.push_back(std::move(warning));
    }
  }
  if (const auto changed = image.document(); changed != document) {
    write.document = json::canonical(changed);
    all.warnings.push_back(write.name +
                           " comes back with the withdrawals of the other versions of " + name);
  }
}

} // namespace

async<image_writes> align_with_other_versions(const cluster_nodes& nodes,
                                              protocol::config_writes writes) {
  image_writes out{std::move(writes)};
  if (std::ranges::none_of(out.writes, writes_image))
    co_return out;
  CUSTOS_CO_TRY(const auto seen, co_await nodes.read_all("base-images"));
  std::vector<stored_image> stored;
  for (const auto& one : seen.objects)
    stored.push_back({one.name, stored_object(one.document)});
  for (auto& write : out.writes)
    if (writes_image(write))
      align_write(write, stored, out);
  co_return out;
}

} // namespace custos::coordinator
