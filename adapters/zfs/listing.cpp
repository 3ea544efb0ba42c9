#include "adapters/zfs/listing.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <set>

namespace custos::zfs {

namespace {

constexpr std::size_t dataset_name_bytes_max = 255;

/// Removes the text up to the separator from `rest`, and returns it.
std::string_view take_until(std::string_view& rest, char separator) {
  const auto taken = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(taken.size() + 1, rest.size()));
  return taken;
}

std::optional<dataset> read_listed_line(std::string_view line) {
  std::array<std::string_view, 7> fields;
  for (auto& field : fields)
    field = take_until(line, '\t');
  const auto [name, guid, root, key_status, mounted, can_mount, key_location] = fields;
  if (line.empty() || !is_dataset_name(name) || guid.empty() || root.empty() ||
      guid.find_first_not_of("0123456789") != std::string_view::npos)
    return std::nullopt;
  return dataset{.name = std::string(name),
                 .guid = std::string(guid),
                 .encryption_root = std::string(root == "-" ? "" : root),
                 .is_key_loaded = key_status == "available",
                 .asks_for_key = key_location == "prompt",
                 .is_mounted = mounted == "yes",
                 .mountpoint = std::string(can_mount == "on" && line.starts_with('/') ? line : "")};
}

} // namespace

bool is_dataset_name(std::string_view name) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  const auto is_allowed = [&](char c) {
    return is_letter(c) || std::string_view("0123456789_-.: /").find(c) != std::string_view::npos;
  };
  return !name.empty() && name.size() <= dataset_name_bytes_max && is_letter(name.front()) &&
         !name.ends_with('/') && name.find("//") == std::string_view::npos &&
         std::ranges::all_of(name, is_allowed);
}

bool is_within(std::string_view name, std::string_view ancestor) {
  return name.starts_with(ancestor) &&
         (name.size() == ancestor.size() || name[ancestor.size()] == '/');
}

result<std::vector<dataset>> read_listing(std::string_view listing, const std::string& top) {
  std::vector<dataset> out;
  std::set<std::string> names;
  do {
    auto one = read_listed_line(take_until(listing, '\n'));
    if (!one || !is_within(one->name, top) || (out.empty() && one->name != top) ||
        !names.insert(one->name).second)
      return make_error(errc::malformed,
                        "line " + std::to_string(out.size() + 1) + " of `zfs list -r " + top +
                            "` cannot be read. Look for a property with a line break");
    out.push_back(*std::move(one));
  } while (!listing.empty());
  return out;
}

} // namespace custos::zfs
