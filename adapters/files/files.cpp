#include "adapters/files/files.hpp"

#include "adapters/files/acl.hpp"
#include "adapters/text/text.hpp"

#include <cstdio>
#include <cstdlib>
#include <linux/limits.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace custos::files {

namespace fs = std::filesystem;

// ---- reading ------------------------------------------------------------------------------------

namespace {

error too_large(const std::string& path, std::size_t bytes_max) {
  return field_error(errc::too_large, path,
                     "expected a file of at most " + std::to_string(bytes_max) + " bytes");
}

/// Reads into memory that is wiped, because the file may hold a password or a private key.
result<crypto::wiped_bytes> read_wiped(const std::string& path, std::size_t bytes_max) {
  const auto in = open_file(path);
  auto content = in ? read_up_to(in.get(), bytes_max) : std::nullopt;
  if (!content)
    return field_error(errc::not_found, path, "the file cannot be read: " + reason());
  return *std::move(content);
}

} // namespace

result<std::string> read_octet_file(const std::string& path, std::size_t bytes_max) {
  CUSTOS_TRY(const auto content, read_wiped(path, bytes_max));
  if (content.size() > bytes_max)
    return too_large(path, bytes_max);
  return std::string(as_text(content));
}

result<std::string> read_text_file(const std::string& path, std::size_t bytes_max) {
  // UTF-16 takes at most twice the room.
  CUSTOS_TRY(const auto saved, read_wiped(path, 2 * bytes_max + text::mark_bytes_max));
  const auto text = text::to_utf8(as_text(saved));
  if (!text)
    return field_error(errc::malformed, path, text.failure().message);
  if (text->size() > bytes_max)
    return too_large(path, bytes_max);
  std::string out(text->view());
  // Concatenated PEM files bring a mark each, and OpenSSL would silently skip the block after one.
  constexpr std::string_view hidden = "\xEF\xBB\xBF-----BEGIN ";
  for (auto at = out.find(hidden); at != std::string::npos; at = out.find(hidden, at))
    out.erase(at, text::mark_bytes_max);
  return out;
}

result<bytes> read_file(const fs::path& file, std::size_t bytes_max, const char* what,
                        follow_link follow) {
  const auto about = std::string(what) + " " + file.string() + ": ";
  const bool only_itself = follow == follow_link::no;
  const auto in = open_file(file, O_RDONLY | (only_itself ? O_NOFOLLOW | O_NONBLOCK : 0));
  struct stat s {};
  if (in && only_itself && (::fstat(in.get(), &s) != 0 || !S_ISREG(s.st_mode)))
    return make_error(errc::io_failure, about + "expected a regular file");
  const auto content = in ? read_up_to(in.get(), bytes_max) : std::nullopt;
  if (!content && (errno == ENOENT || errno == ENOTDIR))
    return make_error(errc::not_found, about + "there is no such file");
  if (!content && (errno == EACCES || errno == EPERM))
    return make_error(errc::forbidden, about + "no permission to read it");
  if (!content)
    return make_error(errc::io_failure, about + reason());
  if (content->size() > bytes_max)
    return make_error(errc::too_large,
                      about + "expected at most " + std::to_string(bytes_max) + " bytes");
  return to_bytes(*content);
}

// ---- writing ------------------------------------------------------------------------------------

namespace {

/// Creates an empty private file in place of anything with that name, such as a planted link.
descriptor open_aside(const std::string& fresh) {
  ::unlink(fresh.c_str());
  return open_file(fresh, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, 0600);
}

/// Sets the mode regardless of the umask, then writes, syncs and closes the file.
bool fill(descriptor out, std::span<const byte_view> parts, unsigned mode) {
  bool good = out && ::fchmod(out.get(), mode) == 0;
  for (const auto& part : parts)
    good = good && write_all(out.get(), part);
  return good && ::fsync(out.get()) == 0 && ::close(out.release()) == 0;
}

/// Not every file system can rename without replacing; those that cannot have hard links.
bool rename_to_new(const char* from, const char* to) {
  if (::renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
    return true;
  return (errno == EINVAL || errno == ENOSYS) && ::link(from, to) == 0 && ::unlink(from) == 0;
}

/// A full disk is temporary, so its error does not blame the option that names the path.
error cannot_write(const std::string& path, int cause) {
  if (cause == ENOSPC || cause == EDQUOT)
    return make_error(errc::storage_failure, path + ": disk full");
  return field_error(errc::storage_failure, path, "the file cannot be written: " + reason(cause));
}

error not_written(const std::string& path) {
  return make_error(errc::storage_failure, path + " cannot be written");
}

result<void> sync_folder_of(const fs::path& file) {
  const auto folder = file.has_parent_path() ? file.parent_path() : fs::path(".");
  if (!try_sync_folder(folder))
    return make_error(errc::storage_failure, folder.string() + " cannot be synced");
  return {};
}

constexpr const char* acl_attribute = "system.posix_acl_access";

/// Returns the file's access control list as the kernel encodes it, or no bytes if it has none.
result<bytes> read_acl(const fs::path& file) {
  bytes acl(XATTR_SIZE_MAX);
  const auto size = ::lgetxattr(file.c_str(), acl_attribute, acl.data(), acl.size());
  if (size < 0 && errno != ENODATA && errno != ENOTSUP)
    return make_error(errc::storage_failure, file.string() + ": cannot read its ACL: " + reason());
  acl.resize(size < 0 ? 0 : static_cast<std::size_t>(size));
  return acl;
}

/// Gives the new file the user and group in `owners`, unless that is null, and the access control
/// list `acl`, unless that is empty.
result<void> replace(const fs::path& file, byte_view content, unsigned mode,
                     const struct stat* owners, byte_view acl = {}) {
  const auto fresh = file.string() + std::string(replacement_suffix);
  auto out = open_aside(fresh);
  bytes kept_rights;
  const bool is_roots_alone = owners != nullptr && owners->st_uid == 0 && (mode & 077U) == 0;
  if (out && owners != nullptr && ::fchown(out.get(), owners->st_uid, owners->st_gid) != 0 &&
      (mode & S_IROTH) == 0 && !is_roots_alone) {
    acl = kept_rights = acl_for_new_owner(*owners, acl);
    mode |= (mode & S_IRWXU) >> 3U; // The group's bits are now the mask of the list.
  }
  if ((!acl.empty() && ::fsetxattr(out.get(), acl_attribute, acl.data(), acl.size(), 0) != 0) ||
      !fill(std::move(out), {&content, 1}, mode)) {
    ::unlink(fresh.c_str());
    return not_written(fresh);
  }
  if (::rename(fresh.c_str(), file.c_str()) != 0)
    return not_written(file);
  return sync_folder_of(file);
}

} // namespace

result<void> write_file(const std::string& path, byte_view content, unsigned mode) {
  const auto fresh = path + std::string(replacement_suffix);
  if (!fill(open_aside(fresh), {&content, 1}, mode) || ::rename(fresh.c_str(), path.c_str()) != 0)
    return cannot_write(path, errno);
  // A folder may be closed to reading, and some file systems cannot sync one.
  if (!try_sync_folder(fs::path(path).parent_path() / ".") && errno != EACCES && errno != EINVAL)
    return cannot_write(path, errno);
  return {};
}

result<void> replace_file(const fs::path& file, byte_view content, unsigned mode) {
  return replace(file, content, mode, nullptr);
}

result<void> replace_file_as_it_is(const fs::path& file, byte_view content) {
  struct stat s {};
  if (::lstat(file.c_str(), &s) != 0)
    return make_error(errc::storage_failure, file.string() + " is not there any more");
  const bool ours = s.st_uid == ::geteuid() && s.st_gid == ::getegid();
  CUSTOS_TRY(const auto acl, read_acl(file));
  return replace(file, content, s.st_mode & 0777U, ours ? nullptr : &s, acl);
}

result<void> create_file(const fs::path& file, byte_view content, unsigned mode) {
  // A name that no other writer of the same file uses: they race for the link, not for the content.
  const auto fresh =
      file.string() + "." + std::to_string(::getpid()) + std::string(replacement_suffix);
  const bool written = fill(open_aside(fresh), {&content, 1}, mode);
  if (written && rename_to_new(fresh.c_str(), file.c_str()))
    return sync_folder_of(file);
  const int cause = errno;
  ::unlink(fresh.c_str());
  if (written && cause == EEXIST)
    return make_error(errc::already_exists, file.string() + " exists and is not overwritten");
  return make_error(errc::storage_failure, file.string() + " cannot be written: " + reason(cause));
}

result<void> write_new_file(const std::string& path, std::span<const byte_view> parts,
                            unsigned mode) {
  std::string fresh = path + ".XXXXXX";
  descriptor out(::mkostemp(fresh.data(), O_CLOEXEC)); // mode 0600
  if (!out)
    return cannot_write(path, errno);
  if (fill(std::move(out), parts, mode) && rename_to_new(fresh.c_str(), path.c_str())) {
    const auto slash = path.rfind('/');
    return sync_folder(slash == std::string::npos ? "." : path.substr(0, slash + 1));
  }
  const int cause = errno;
  ::unlink(fresh.c_str());
  if (cause == EEXIST)
    return field_error(errc::already_exists, path, "the file exists and is not overwritten");
  return cannot_write(path, cause);
}

// ---- folders ------------------------------------------------------------------------------------

bool try_sync_folder(const fs::path& folder) {
  const auto opened = open_file(folder, O_RDONLY | O_DIRECTORY);
  return opened && ::fsync(opened.get()) == 0;
}

result<void> sync_folder(const std::string& folder) {
  if (!try_sync_folder(folder))
    return field_error(errc::storage_failure, folder, "the folder cannot be synced");
  return {};
}

std::error_code make_folders(const fs::path& folder) {
  std::error_code failed;
  fs::create_directories(folder, failed);
  return failed;
}

temporary_folder::~temporary_folder() {
  std::error_code ignored;
  if (!path_.empty())
    fs::remove_all(path_, ignored);
}

bool temporary_folder::make(const fs::path& prefix) {
  auto pattern = prefix.string() + "XXXXXX";
  if (::mkdtemp(pattern.data()) == nullptr)
    return false;
  path_ = pattern;
  return true;
}

bool temporary_folder::keep_as(const fs::path& name) {
  if (::rename(path_.c_str(), name.c_str()) != 0)
    return false;
  path_.clear();
  return true;
}

} // namespace custos::files
