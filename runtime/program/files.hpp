#pragma once
// Files of the daemons: small, read whole, written whole or not at all.

#include "adapters/http/http.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace custos::runtime {

inline constexpr std::size_t pem_file_bytes_max = 65536;

/// A whole small file, octet by octet. Errors name the path: errc::not_found, errc::too_large.
result<std::string> read_octet_file(const std::string& path, std::size_t bytes_max);
/// The same of what a person may have saved: a text with a byte order mark comes in UTF-8 and
/// without the mark, at most so many bytes then. errc::malformed if the mark does not tell the
/// truth. What has no mark comes as it is: a certificate may be PEM or DER, and a passphrase
/// whatever it was.
result<std::string> read_text_file(const std::string& path, std::size_t bytes_max);
/// Written whole, synced, with this mode; replaces what was there. errc::storage_failure.
result<void> write_file(const std::string& path, byte_view content, unsigned mode);
/// The same, of several parts one behind the other, and never over anything: errc::already_exists.
result<void> write_new_file(const std::string& path, std::span<const byte_view> parts,
                            unsigned mode);
/// False: not all of it could be written; errno says why.
bool write_all(int fd, byte_view rest);

/// What a folder lists survives a power loss only when the folder itself was synced.
result<void> sync_folder(const std::string& folder);

/// Whose certificate, and for which names and addresses.
struct identity_request {
  std::string data_dir;
  std::string file; ///< FILE.crt (PEM, for others to pin) and FILE.key (PKCS#8 DER, mode 0600)
  std::string name; ///< common name
  std::vector<std::string> addresses; ///< DNS names and IP addresses
};
/// A self-signed TLS identity, made at the first start and kept. errc::corrupted if what is kept
/// does not read. `now` in unix seconds.
result<http::tls_identity> load_or_make_identity(const identity_request& r, std::int64_t now);

/// PEM, unencrypted. Errors name the file; errc::malformed if it has no such key.
result<crypto::key> read_private_key(const std::string& file);
/// Certificate chain and key from PEM files; errors name the file.
result<http::tls_identity> load_identity(const std::string& certificate_file,
                                         const std::string& key_file);

} // namespace custos::runtime
