#pragma once
// Small files that hold a key or its ingredients. They are refused if other users have access.

#include "adapters/files/descriptor.hpp"
#include "messages/error.hpp"

namespace custos::files {

struct secret_file_rules {
  std::string field; ///< the field of all errors except errc::storage_failure
  std::string what;  ///< "node key"
  std::size_t bytes_min = 1;
  std::size_t bytes_max = 1;
  /// systemd shows a credential to a service by an access list, which stat(2) shows as mode 0440 of
  /// root:root.
  bool root_group_may_read = false;
  /// Allows pipes, terminals and symbolic links (/dev/fd/3).
  bool may_be_stream = false;
  /// Lets root read a file that belongs to another user.
  bool root_accepts_any_owner = false;
};

/// Reads the whole file. Fails with errc::not_found; with errc::forbidden if others can read or
/// write it, it belongs to another user, or it is not a regular file; with errc::corrupted if its
/// size is wrong; or with errc::storage_failure.
result<crypto::secret_bytes> read_secret_file(const std::filesystem::path& file,
                                              const secret_file_rules& rules);
/// Creates the file with mode 0600 and syncs it, but not its folder. No temporary file is used.
/// Fails with errc::already_exists, which names `field`, or with errc::storage_failure.
result<void> create_secret_file(const std::filesystem::path& file, byte_view content,
                                const char* field);
/// Syncs the folder of such files. Fails with a disk_error().
result<void> sync_secret_folder(const std::filesystem::path& folder);

/// Returns errc::storage_failure with the message "DOING FILE: WHY".
error disk_error(const char* doing, const std::filesystem::path& file,
                 const std::string& why = reason());

} // namespace custos::files
