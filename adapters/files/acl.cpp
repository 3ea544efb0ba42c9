#include "adapters/files/acl.hpp"

#include "adapters/octets/octets.hpp"

#include <linux/posix_acl.h>
#include <map>

namespace custos::files {

bytes acl_for_new_owner(const struct stat& old, byte_view acl) {
  constexpr std::uint32_t no_id = UINT32_MAX;
  constexpr std::uint32_t version = 2;
  const auto of_owner = old.st_mode >> 6U & 7U;
  const auto mask = old.st_mode >> 3U & 7U; // Without a list, these are the rights of the group.
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> rights;
  rights[{ACL_GROUP, old.st_gid}] = acl.empty() ? mask : 0;
  little_endian_reader in(acl);
  for (in.take(sizeof version); in.ok() && in.left() > 0;) {
    const auto tag = in.number(2);
    const auto granted = in.number(2) & mask;
    const auto id = in.number(4);
    if (tag == ACL_GROUP_OBJ)
      rights[{ACL_GROUP, old.st_gid}] |= granted;
    else if (tag == ACL_USER || tag == ACL_GROUP)
      rights[{tag, id}] |= granted;
  }
  rights[{ACL_USER, old.st_uid}] = of_owner;
  rights[{ACL_USER_OBJ, no_id}] = of_owner;
  rights[{ACL_GROUP_OBJ, no_id}] = 0;
  rights[{ACL_MASK, no_id}] = of_owner | mask;
  rights[{ACL_OTHER, no_id}] = old.st_mode & 7U;
  bytes out;
  const auto append = [&out](std::uint64_t number, unsigned size) {
    for (unsigned i = 0; i < size; ++i)
      out.push_back(static_cast<std::uint8_t>(number >> (8 * i)));
  };
  append(version, 4);
  for (const auto& [who, granted] : rights) {
    append(who.first, 2);
    append(granted, 2);
    append(who.second, 4);
  }
  return out;
}

} // namespace custos::files
