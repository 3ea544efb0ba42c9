#include "adapters/files/secret_file.hpp"

#include "adapters/files/files.hpp"

#include <sys/stat.h>
#include <unistd.h>

namespace custos::files {

namespace {

std::string expected_size(const secret_file_rules& rules) {
  if (rules.bytes_min == rules.bytes_max)
    return "expected " + std::to_string(rules.bytes_min) + " bytes";
  return "expected " + std::to_string(rules.bytes_min) + " to " + std::to_string(rules.bytes_max) +
         " bytes";
}

/// Returns why the file's type, mode or owner is not acceptable, or nullptr if they are.
const char* objection_to(const struct stat& found, const secret_file_rules& rules) {
  const bool stream = S_ISFIFO(found.st_mode) || S_ISCHR(found.st_mode) || S_ISSOCK(found.st_mode);
  if (!S_ISREG(found.st_mode))
    return rules.may_be_stream && stream ? nullptr : "expected a regular file";
  auto others = found.st_mode & (S_IRWXG | S_IRWXO);
  if (rules.root_group_may_read && found.st_uid == 0 && found.st_gid == 0)
    others &= ~static_cast<mode_t>(S_IRGRP);
  if (others != 0)
    return "expected that nobody but its owner may use it (chmod 600)";
  if (found.st_uid != ::geteuid() && found.st_uid != 0 &&
      !(rules.root_accepts_any_owner && ::geteuid() == 0))
    return "expected that it belongs to this user or root";
  return nullptr;
}

} // namespace

error disk_error(const char* doing, const std::filesystem::path& file, const std::string& why) {
  return make_error(errc::storage_failure, doing + (" " + file.string() + ": ") + why);
}

result<crypto::secret_bytes> read_secret_file(const std::filesystem::path& file,
                                              const secret_file_rules& rules) {
  const auto refuse = [&](errc code, const std::string& why) {
    return field_error(code, rules.field, rules.what + " " + file.string() + ": " + why);
  };
  // Without O_NONBLOCK, opening a pipe that was put in place of the file would wait for a writer.
  const auto in = open_file(file, O_RDONLY | (rules.may_be_stream ? 0 : O_NOFOLLOW | O_NONBLOCK));
  if (!in && errno == ENOENT)
    return refuse(errc::not_found, "it is missing");
  if (!in && (errno == EACCES || errno == ELOOP))
    return refuse(errc::forbidden, reason());
  if (!in)
    return disk_error("opening", file);
  struct stat found {};
  if (::fstat(in.get(), &found) != 0)
    return disk_error("looking at", file);
  if (const auto* const objection = objection_to(found, rules))
    return refuse(errc::forbidden, objection);
  crypto::secret_bytes out(rules.bytes_max + 1); // one more shows that there is more
  const auto size = read_into(in.get(), out.writable_secret());
  if (!size)
    return disk_error("reading", file);
  if (*size < rules.bytes_min || *size > rules.bytes_max)
    return refuse(errc::corrupted, expected_size(rules));
  out.shrink(*size);
  return out;
}

result<void> create_secret_file(const std::filesystem::path& file, byte_view content,
                                const char* field) {
  const auto out = open_file(file, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, 0600);
  if (!out && errno == EEXIST)
    return field_error(errc::already_exists, field, file.string() + " exists already");
  if (!out)
    return disk_error("making", file);
  if (!write_all(out.get(), content))
    return disk_error("writing", file);
  if (::fsync(out.get()) != 0)
    return disk_error("syncing", file);
  return {};
}

result<void> sync_secret_folder(const std::filesystem::path& folder) {
  if (!try_sync_folder(folder))
    return disk_error("syncing", folder);
  return {};
}

} // namespace custos::files
