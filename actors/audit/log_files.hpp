#pragma once
// Which files make up an audit log, and writing them so that a promise about the disk holds.

#include "adapters/files/descriptor.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace custos::audit {

inline constexpr std::string_view active_file_name = "audit.jsonl";

/// What is read of a file at a time.
inline constexpr std::size_t chunk_bytes = 256U << 10U;

/// Name of a full file, by the number of its last record.
std::string full_file_name(std::uint64_t last_sequence);
/// The same back; 0 for other names.
std::uint64_t last_sequence_of(const std::filesystem::path& full_file);

/// All files of the log, oldest first, the one being written last. Others in the directory are not
/// looked at. Error: storage_failure.
result<std::vector<std::filesystem::path>> log_files(const std::filesystem::path& directory);

using files::descriptor;

/// The files of a log that may be written meanwhile, as of one moment.
struct log_view {
  std::vector<std::filesystem::path> full; ///< oldest first
  descriptor newest; ///< open, since it may be renamed at any time; none if it is among the full
};
result<log_view> view_of_log(const std::filesystem::path& directory);

/// storage_failure with what was done and the system's reason.
error storage_error(std::string_view doing, const std::filesystem::path& what);

/// Creates a directory and its parents unless they exist. Fails with storage_failure.
result<void> make_directory(const std::filesystem::path& directory);
/// Opens for reading and appending, created with mode 0640.
result<descriptor> open_for_append(const std::filesystem::path& file);
result<descriptor> open_for_reading(const std::filesystem::path& file);
/// Takes the lock file of a directory, without waiting. Error: already_exists when another has it.
result<descriptor> lock_directory(const std::filesystem::path& directory);
/// Makes names created or changed in the directory durable.
result<void> sync_directory(const std::filesystem::path& directory);
result<void> write_all(const descriptor& file, std::string_view text,
                       const std::filesystem::path& name);
result<std::uint64_t> size_of(const descriptor& file, const std::filesystem::path& name);
/// At most `bytes_max` octets from `offset` on; fewer only at the end of the file.
result<std::string> read_at(const descriptor& file, std::uint64_t offset, std::size_t bytes_max,
                            const std::filesystem::path& name);
/// The last `bytes_max` octets of the file, or all of it.
result<std::string> read_tail(const descriptor& file, std::size_t bytes_max,
                              const std::filesystem::path& name);
/// Returns the offset of a line that is at most chunk_bytes before the record after `after`.
result<std::uint64_t> offset_before_record(const descriptor& fd, const std::filesystem::path& name,
                                           std::uint64_t after);

} // namespace custos::audit
