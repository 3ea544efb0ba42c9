#include "runtime/host/machine_report.hpp"

#include "adapters/files/files.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>

namespace custos::runtime {

namespace {

constexpr std::size_t machine_text_bytes_max = 128;

/// Returns an empty text if the attribute does not exist or cannot be read.
std::string machine_attribute(const std::filesystem::path& file) {
  constexpr std::size_t attribute_bytes_max = 4096;
  const auto content = files::read_file(file, attribute_bytes_max, "an attribute");
  if (!content)
    return {};
  return text::printable(text::trimmed(as_text(*content), std::string_view(" \n\0", 3)),
                         machine_text_bytes_max);
}

} // namespace

std::optional<std::string> machine_model(const std::filesystem::path& sys) {
  const auto maker = machine_attribute(sys / "class/dmi/id/sys_vendor");
  auto model = machine_attribute(sys / "class/dmi/id/product_name");
  if (model.empty())
    model = machine_attribute(sys / "firmware/devicetree/base/model");
  if (model.empty())
    return std::nullopt;
  return model.starts_with(maker) ? model : maker + " " + model;
}

std::vector<protocol::reported_volume> open_volumes(const std::filesystem::path& sys) {
  // libcryptsetup gives a mapping the id CRYPT-LUKS2-<UUID without dashes>-<name>.
  constexpr std::string_view prefix = "CRYPT-LUKS2-";
  constexpr std::size_t uuid_digits = 32;
  std::vector<protocol::reported_volume> out;
  std::error_code failed; // A container may have no block devices.
  for (std::filesystem::directory_iterator at(sys / "block", failed), end; !failed && at != end;
       at.increment(failed)) {
    if (!at->path().filename().string().starts_with("dm-"))
      continue;
    const auto id = machine_attribute(at->path() / "dm/uuid");
    if (!id.starts_with(prefix) || id.size() < prefix.size() + uuid_digits)
      continue;
    auto uuid = id.substr(prefix.size(), uuid_digits);
    for (const std::size_t dash : {8U, 13U, 18U, 23U})
      uuid.insert(dash, 1, '-');
    out.push_back({machine_attribute(at->path() / "dm/name"), std::move(uuid)});
  }
  std::ranges::sort(out, {}, &protocol::reported_volume::name);
  out.resize(std::min(out.size(), protocol::reported_volumes_max));
  return out;
}

} // namespace custos::runtime
