#pragma once
// Reads what `zfs list` prints about a dataset and its descendants. Names and properties are not
// encrypted, so anyone who had the disks may have written them. Pure.

#include "messages/error.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace custos::zfs {

/// The properties that read_listing() expects. Those that can hold any text come last.
inline constexpr const char* listed_properties =
    "name,guid,encryptionroot,keystatus,mounted,canmount,keylocation,mountpoint";

struct dataset {
  std::string name;
  std::string guid;
  std::string encryption_root = {}; ///< Empty if the dataset is not encrypted.
  bool is_key_loaded = false;
  bool asks_for_key = false; ///< Its key comes from a prompt, and not from a file or a URL.
  bool is_mounted = false;
  std::string mountpoint = {}; ///< Empty unless `zfs mount -a` would mount it.
};

/// Returns true if ZFS accepts this as the name of a file system or a volume.
bool is_dataset_name(std::string_view name);

/// Returns true if `name` is `ancestor` or one of its descendants.
bool is_within(std::string_view name, std::string_view ancestor);

/// Returns the datasets, with `top` first. Fails with errc::malformed if a line is incomplete, or
/// names a dataset twice or outside `top`.
result<std::vector<dataset>> read_listing(std::string_view listing, const std::string& top);

} // namespace custos::zfs
