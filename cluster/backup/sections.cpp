#include "cluster/backup/sections.hpp"

#include "adapters/octets/octets.hpp"

namespace custos::backup {

namespace {

error bad_section(const std::string& what) {
  return make_error(errc::corrupted, "content of the backup: expected " + what);
}

} // namespace

bytes section_head(section tag, std::size_t value_bytes) {
  octet_writer out;
  out(tag, std::uint64_t{value_bytes});
  return out.take();
}

result<std::map<section, byte_view>> read_sections(byte_view content) {
  octet_reader in(content);
  std::map<section, byte_view> out;
  while (in.left() > 0) {
    section tag{};
    std::uint64_t length = 0;
    in(tag, length);
    if (!in.status())
      return bad_section("a tag and a length");
    if (tag <= (out.empty() ? section{} : out.rbegin()->first) || tag > section::principal_key)
      return bad_section("known sections in order");
    if (length > in.left())
      return bad_section("as many octets as a section's length says");
    out.emplace(tag, in.take(length));
  }
  return out;
}

result<byte_view> section_of(const std::map<section, byte_view>& all, section tag) {
  const auto found = all.find(tag);
  if (found == all.end())
    return bad_section("section " + std::to_string(static_cast<unsigned>(tag)));
  return found->second;
}

} // namespace custos::backup
