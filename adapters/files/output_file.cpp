#include "adapters/files/output_file.hpp"

#include "adapters/files/files.hpp"

#include <deque>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

namespace custos::files {

namespace fs = std::filesystem;

namespace {

constexpr unsigned output_links_max = 40; // as in Linux

error refused_output(const std::string& path, const std::string& why) {
  return field_error(errc::storage_failure, path, "the file cannot be written: " + why);
}

bool is_other_user(uid_t owner) {
  return owner != ::geteuid() && owner != 0;
}

/// Applies the rule of fs.protected_symlinks, which the kernel cannot apply to links that we read.
bool is_planted(const struct stat& entry, const fs::path& folder) {
  struct stat around {};
  if (::stat(folder.c_str(), &around) != 0)
    return true;
  const bool shared =
      (around.st_mode & S_ISVTX) != 0 && (around.st_mode & (S_IWGRP | S_IWOTH)) != 0;
  return shared && entry.st_uid != ::geteuid() && entry.st_uid != around.st_uid;
}

/// Returns whether the links in this folder stand for open files rather than for paths.
bool lists_descriptors(const fs::path& folder) {
  struct statfs system {};
  return folder.filename() == "fd" && ::statfs(folder.c_str(), &system) == 0 &&
         system.f_type == PROC_SUPER_MAGIC;
}

/// Follows a path one name at a time, so that every link on the way is checked.
class output_walk {
public:
  explicit output_walk(const std::string& given) : given_(given) {}

  result<output_target> run() {
    std::error_code failed;
    const auto whole = fs::absolute(given_, failed);
    if (failed)
      return refused_output(given_, failed.message());
    names_.assign(whole.begin(), whole.end());
    while (!names_.empty()) {
      const auto name = std::move(names_.front());
      names_.pop_front();
      CUSTOS_CHECK(enter(name));
    }
    CUSTOS_CHECK(check_link_owners());
    return out_;
  }

private:
  result<void> enter(const fs::path& name) {
    const auto folder = out_.path;
    const auto next = folder / name;
    struct stat entry {};
    out_.exists = ::lstat(next.c_str(), &entry) == 0;
    if (!out_.exists && errno != ENOENT)
      return refused_output(given_, reason());
    if (!out_.exists) {
      out_.path = next;
      return {};
    }
    out_.path = name == ".." ? folder.parent_path() : name == "." || name.empty() ? folder : next;
    if (S_ISREG(entry.st_mode) || (S_ISDIR(entry.st_mode) && !names_.empty()))
      return {};
    if (S_ISDIR(entry.st_mode))
      return refused_output(given_, "it is a folder; name a file in it");
    if (is_planted(entry, folder))
      return refused_output(given_, "user " + std::to_string(entry.st_uid) + " put " +
                                        next.string() + " in a shared folder; choose another name");
    if (S_ISLNK(entry.st_mode) && !(names_.empty() && lists_descriptors(folder)))
      return follow(entry.st_uid);
    if (S_ISBLK(entry.st_mode))
      return refused_output(given_, "it is a disk, whose data would be destroyed");
    if (S_ISSOCK(entry.st_mode))
      return refused_output(given_, "it is a socket");
    out_.is_stream = true;
    return {};
  }

  result<void> follow(uid_t owner) {
    if (++links_ > output_links_max)
      return refused_output(given_, reason(ELOOP));
    std::error_code failed;
    const auto target = fs::read_symlink(out_.path, failed);
    if (failed)
      return refused_output(given_, failed.message());
    if (names_.empty()) {
      out_.is_linked = true;
      if (is_other_user(owner))
        other_owners_.push_back(owner);
    }
    names_.insert(names_.begin(), target.begin(), target.end());
    out_.path = out_.path.parent_path();
    return {};
  }

  /// A service could otherwise leave a link in its own folder and have root overwrite any file.
  [[nodiscard]] result<void> check_link_owners() const {
    const auto owned = out_.exists ? out_.path : out_.path.parent_path();
    for (const auto owner : other_owners_) {
      struct stat target {};
      const bool is_theirs = ::stat(owned.c_str(), &target) == 0 && target.st_uid == owner;
      if (out_.is_stream || (::geteuid() == 0 && !is_theirs))
        return refused_output(
            given_, "it is a link of user " + std::to_string(owner) + " to " + out_.path.string() +
                        ", which is not that user's file; name the target itself");
    }
    return {};
  }

  const std::string& given_;
  std::deque<fs::path> names_;
  std::vector<uid_t> other_owners_;
  unsigned links_ = 0;
  output_target out_;
};

result<void> write_to_stream(const std::string& path, const fs::path& stream,
                             std::span<const byte_view> parts, unsigned mode) {
  const auto folder = stream.parent_path();
  const bool is_descriptor = lists_descriptors(folder);
  std::error_code unknown;
  const bool is_own = is_descriptor && fs::equivalent(folder, "/proc/self/fd", unknown);
  // Opening these two again would lose their position, and fails for the journal's socket.
  const int standard = !is_own                    ? -1
                       : stream.filename() == "1" ? STDOUT_FILENO
                       : stream.filename() == "2" ? STDERR_FILENO
                                                  : -1;
  const auto out =
      standard >= 0
          ? descriptor(::fcntl(standard, F_DUPFD_CLOEXEC, 0))
          : open_file(stream, O_WRONLY | O_NOCTTY | (is_descriptor ? O_APPEND : O_NOFOLLOW));
  struct stat opened {};
  if (!out || ::fstat(out.get(), &opened) != 0)
    return refused_output(path, reason());
  if (!is_descriptor && !S_ISFIFO(opened.st_mode) && !S_ISCHR(opened.st_mode))
    return refused_output(path, "it was replaced while it was being opened");
  const bool is_secret = (mode & (S_IRWXG | S_IRWXO)) == 0;
  if (is_secret && !is_own && is_other_user(opened.st_uid))
    return refused_output(path, "it belongs to user " + std::to_string(opened.st_uid) +
                                    ", who could read the secret");
  if (is_secret && S_ISREG(opened.st_mode) && ::fchmod(out.get(), mode) != 0)
    return refused_output(path, "it cannot be made private: " + reason());
  for (const auto& part : parts)
    if (!write_all(out.get(), part))
      return refused_output(path, reason());
  if (S_ISREG(opened.st_mode) && ::fsync(out.get()) != 0)
    return refused_output(path, reason());
  // A report that followed the content would become part of the file.
  if (standard == STDOUT_FILENO && ::dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
    return refused_output(path, reason());
  return {};
}

/// Returns the name to write to, which is the user's own spelling unless that is a link.
std::string regular_name(const std::string& path, const output_target& target) {
  return target.is_linked ? target.path.string() : path;
}

result<output_target> find_new_output(const std::string& path) {
  CUSTOS_TRY(auto target, find_output(path));
  if (target.exists && !target.is_stream)
    return field_error(errc::already_exists, path, "the file exists and is not overwritten");
  return target;
}

} // namespace

result<output_target> find_output(const std::string& path) {
  return output_walk(path).run();
}

result<void> write_output(const std::string& path, byte_view content, unsigned mode) {
  CUSTOS_TRY(const auto target, find_output(path));
  return target.is_stream ? write_to_stream(path, target.path, {&content, 1}, mode)
                          : write_file(regular_name(path, target), content, mode);
}

result<void> write_new_output(const std::string& path, std::span<const byte_view> parts,
                              unsigned mode) {
  CUSTOS_TRY(const auto target, find_new_output(path));
  return target.is_stream ? write_to_stream(path, target.path, parts, mode)
                          : write_new_file(regular_name(path, target), parts, mode);
}

result<void> check_new_output(const std::string& path) {
  CUSTOS_CHECK(find_new_output(path));
  return {};
}

} // namespace custos::files
