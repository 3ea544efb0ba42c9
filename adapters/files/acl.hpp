#pragma once
// POSIX access control lists in the kernel's encoding (linux/posix_acl_xattr.h).

#include "messages/bytes.hpp"

#include <sys/stat.h>

namespace custos::files {

/// Returns the list with which a file of another owner and group gives everyone the rights that
/// they had on the old one. `acl` is the old file's list, and may be empty.
bytes acl_for_new_owner(const struct stat& old, byte_view acl);

} // namespace custos::files
