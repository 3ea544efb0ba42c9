#pragma once
// Small files that are read whole, and written whole or not at all, and the folders that hold them.
// Every error names the path. Thread rule: one writer for each file.

#include "adapters/files/descriptor.hpp"
#include "messages/error.hpp"

namespace custos::files {

inline constexpr std::size_t pem_file_bytes_max = 65536;

// ---- reading ------------------------------------------------------------------------------------

/// Returns the bytes of a file. Fails with errc::too_large, or with errc::not_found if the file
/// cannot be read for any reason. The path is the error's field.
result<std::string> read_octet_file(const std::string& path, std::size_t bytes_max);
/// Does the same for a file that a person may have saved. A text with a byte order mark is returned
/// in UTF-8 without the mark, and the limit applies to that form; a wrong mark is errc::malformed.
/// A file without a mark is returned unchanged: it may be DER, or a passphrase in any encoding.
result<std::string> read_text_file(const std::string& path, std::size_t bytes_max);

enum class follow_link : bool { no, yes };

/// Returns the bytes of a file, which may be in sysfs or securityfs and have no size. Errors begin
/// with `what` and distinguish errc::not_found, errc::forbidden, errc::too_large and
/// errc::io_failure. With follow_link::no, a symbolic link, pipe or device is errc::io_failure.
result<bytes> read_file(const std::filesystem::path& file, std::size_t bytes_max, const char* what,
                        follow_link follow = follow_link::yes);

// ---- writing ------------------------------------------------------------------------------------
// Each function writes and syncs a temporary file with exactly the given mode, and renames it. It
// replaces a symbolic link and never writes through one. A failure is errc::storage_failure.

/// The name of a temporary file ends in this, except with write_new_file().
inline constexpr std::string_view replacement_suffix = ".new";

/// Creates or replaces a file, and syncs its folder where that is possible.
result<void> write_file(const std::string& path, byte_view content, unsigned mode);
/// Creates or replaces a file and syncs its folder.
result<void> replace_file(const std::filesystem::path& file, byte_view content, unsigned mode);
/// Does the same with the mode and owners of the existing file. If the owners cannot be kept, they
/// keep their rights through an access control list.
result<void> replace_file_as_it_is(const std::filesystem::path& file, byte_view content);
/// Creates a file and syncs its folder. Fails with errc::already_exists if the name is taken.
result<void> create_file(const std::filesystem::path& file, byte_view content, unsigned mode);
/// Does the same with content in several parts. The temporary file has a random name, and errors
/// are worded like those of write_file().
result<void> write_new_file(const std::string& path, std::span<const byte_view> parts,
                            unsigned mode);

// ---- folders ------------------------------------------------------------------------------------

/// Makes the names in a folder survive a power loss. Returns false and sets errno if that fails.
bool try_sync_folder(const std::filesystem::path& folder);
/// Does the same, and fails with errc::storage_failure.
result<void> sync_folder(const std::string& folder);
/// Creates a folder and its parents unless they exist. Returns the cause if that fails.
[[nodiscard]] std::error_code make_folders(const std::filesystem::path& folder);

/// Owns a folder, and removes it with its contents unless it was renamed.
class temporary_folder {
public:
  temporary_folder() = default;
  temporary_folder(const temporary_folder&) = delete;
  temporary_folder& operator=(const temporary_folder&) = delete;
  ~temporary_folder();

  /// Creates the folder with mode 0700 and a random name that begins with `prefix`. Returns false
  /// and sets errno if that fails. Call it only once.
  [[nodiscard]] bool make(const std::filesystem::path& prefix);
  /// Gives the folder its final name. Returns false and sets errno if that fails.
  [[nodiscard]] bool keep_as(const std::filesystem::path& name);
  [[nodiscard]] const std::filesystem::path& path() const { return path_; }

private:
  std::filesystem::path path_;
};

} // namespace custos::files
