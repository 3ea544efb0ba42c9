#include "runtime/host/consumer/key_output.hpp"

#include "actors/host/keys/credentials.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/files/descriptor.hpp"
#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/process/consent.hpp"

#include <filesystem>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

namespace custos::runtime {

namespace {

namespace fs = std::filesystem;

constexpr unsigned key_file_mode = 0400;
constexpr std::string_view credential_format = "systemd-credential";
// statfs(2)
constexpr long tmpfs_magic = 0x01021994;
constexpr long ramfs_magic = 0x858458F6;

error bad_output(std::string message) {
  return field_error(errc::invalid_argument, "--out", std::move(message));
}

fs::path folder_of(const std::string& file) {
  const auto folder = fs::path(file).parent_path();
  return folder.empty() ? fs::path(".") : folder;
}

/// The nearest folder above that is there.
fs::path existing(fs::path folder) {
  std::error_code failed;
  while (!fs::exists(folder, failed) && folder.has_relative_path())
    folder = folder.parent_path().empty() ? fs::path(".") : folder.parent_path();
  return folder;
}

bool is_memory(const fs::path& folder) {
  struct statfs s {};
  return ::statfs(folder.c_str(), &s) == 0 && (s.f_type == tmpfs_magic || s.f_type == ramfs_magic);
}

/// Opens only devices, because opening and closing a pipe would end its reader's input.
bool is_terminal(const fs::path& stream) {
  std::error_code unknown;
  return fs::is_character_file(stream, unknown) &&
         ::isatty(files::open_file(stream, O_WRONLY | O_NOCTTY | O_NONBLOCK).get()) == 1;
}

crypto::secret_bytes in_output_format(const key_output& o, const crypto::secret_bytes& key) {
  return o.format == "hex"      ? crypto::hex_of(key)
         : o.format == "base64" ? crypto::base64_of(key)
                                : key.clone();
}

} // namespace

result<void> check_output(const key_output& o) {
  const bool credential = o.format == credential_format;
  if (o.out == "-") {
    if (credential)
      return bad_output("expected FOLDER/NAME for a credential");
    if (::isatty(STDOUT_FILENO) == 1 && !o.force)
      return make_error(
          errc::invalid_argument,
          "a key is not shown on a terminal. Pipe it to a program, as in `custos-host "
          "get-key data | sha256sum`, or add --out FILE. To see it anyway, add --force");
    return {};
  }
  if (credential && !host::is_credential_name(fs::path(o.out).filename().string()))
    return bad_output("expected FOLDER/NAME, NAME being one that systemd takes");
  const auto target = files::find_output(o.out);
  if (!target)
    return bad_output(target.failure().message);
  if (std::error_code unknown; fs::is_fifo(fs::symlink_status(target->path, unknown)))
    return bad_output("it is a named pipe: expected a file, or - for standard output");
  if (target->is_stream && credential)
    return bad_output("expected a regular file for a credential");
  if (target->is_stream && !o.force && is_terminal(target->path))
    return bad_output("it is a terminal: expected a file, a pipe, or --force");
  const auto folder = target->path.parent_path();
  if (!target->is_stream && !o.force && !credential && existing(folder) != folder)
    return bad_output("the folder " + folder.string() + " does not exist; create it first");
  if (!target->is_stream && !o.force && !is_memory(credential ? existing(folder) : folder))
    return bad_output("a key would stay on a disk: expected a file on tmpfs, as under /run, or "
                      "--force");
  return {};
}

result<void> agree_to_overwrite(const key_output& o, const crypto::secret_bytes& key) {
  if (o.out == "-")
    return {};
  CUSTOS_TRY(const auto target, files::find_output(o.out));
  std::error_code absent;
  if (target.is_stream || !fs::is_regular_file(target.path, absent) ||
      fs::file_size(target.path, absent) == 0 || is_memory(target.path))
    return {};
  const auto wanted = in_output_format(o, key);
  crypto::secret_bytes stored(wanted.size() + 1);
  const auto file = files::open_file(target.path);
  if (file && files::read_into(file.get(), stored.writable_secret()) == wanted.size() &&
      crypto::equal(stored.reveal_secret().first(wanted.size()), wanted.reveal_secret()))
    return {};
  return require_consent(o.yes, o.out + " may hold another key, and will be overwritten");
}

result<void> write_key(const key_output& o, const crypto::secret_bytes& key) {
  const auto shown = in_output_format(o, key);
  if (o.out == "-")
    return files::write_all(STDOUT_FILENO, shown.reveal_secret())
               ? result<void>()
               : make_error(errc::storage_failure, "standard output cannot be written");
  if (o.format == credential_format) {
    const auto folder = folder_of(o.out);
    std::error_code failed;
    if (!fs::exists(folder, failed) &&
        (!fs::create_directories(folder, failed) || ::chmod(folder.c_str(), 0700) != 0))
      return make_error(errc::storage_failure, folder.string() + " cannot be made");
  }
  return files::write_output(o.out, shown.reveal_secret(), key_file_mode);
}

} // namespace custos::runtime
