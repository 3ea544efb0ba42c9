// libcryptsetup loads this plug-in for tokens of the type custos-volume. It runs inside other
// programs, so it leaves all parsing to `custos-host unlock-volume` (decision 50).

#include "actors/disks/volumes/child_output.hpp"
#include "messages/version.hpp"

#include <cstdio>
#include <cstring>
#include <libcryptsetup.h>
#include <sys/mman.h>

namespace {

constexpr const char* program = "/usr/bin/custos-host";
constexpr const char* configuration = "/etc/custos/host.toml";
constexpr std::size_t key_bytes_max = 64;

/// Returns the length of the key, zero if the command refused, or a negative errno.
ssize_t fetch_key(crypt_device* volume, int token, char* key) {
  const char* metadata = nullptr;
  if (const int rc = crypt_dump_json(volume, &metadata, 0); rc < 0)
    return rc;
  const char* const header = crypt_get_metadata_device_name(volume);
  char number[sizeof "-2147483648"];
  std::snprintf(number, sizeof number, "%d", token);
  const char* const arguments[] = {
      program,       "--config",
      configuration, "unlock-volume",
      "--token-id",  number,
      "--device",    header != nullptr ? header : crypt_get_device_name(volume),
      nullptr};
  // The caller may be a setuid program, whose environment is not to be trusted.
  char* const environment[] = {nullptr};
  const int input = ::memfd_create("luks-metadata", MFD_CLOEXEC);
  if (input < 0)
    return -errno;
  const auto size =
      ::pwrite(input, metadata, std::strlen(metadata), 0) < 0
          ? -errno
          : custos::volumes::read_child_output(arguments, environment, input, key, key_bytes_max);
  ::close(input);
  return size;
}

} // namespace

extern "C" {

const char* cryptsetup_token_version() {
  return custos::release_version;
}

/// Every failure is -ENOENT, after which libcryptsetup tries the other tokens and a passphrase.
int cryptsetup_token_open(crypt_device* volume, int token, char** key, std::size_t* key_bytes,
                          void*) {
  auto* const room = static_cast<char*>(crypt_safe_alloc(key_bytes_max));
  const auto size = room != nullptr ? fetch_key(volume, token, room) : -ENOMEM;
  if (size < 0)
    crypt_logf(volume, CRYPT_LOG_ERROR, "Cannot run %s: %s. Check the installation of custos-host.",
               program, std::strerror(static_cast<int>(-size)));
  if (size <= 0) {
    crypt_safe_free(room);
    return -ENOENT;
  }
  *key = room;
  *key_bytes = static_cast<std::size_t>(size);
  return 0;
}

/// Wipes and frees the key.
void cryptsetup_token_buffer_free(void* key, std::size_t) {
  crypt_safe_free(key);
}

} // extern "C"
