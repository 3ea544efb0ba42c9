#pragma once
// Private keys and TLS identities that are kept in files.

#include "adapters/http/http.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace custos::runtime {

/// Whose certificate, and for which names and addresses.
struct identity_request {
  std::string data_dir;
  std::string file; ///< FILE.crt (PEM, for others to pin) and FILE.key (PKCS#8 DER, mode 0600)
  std::string name; ///< common name
  std::vector<std::string> addresses; ///< DNS names and IP addresses
};
/// A self-signed TLS identity, made at the first start and kept. errc::corrupted if what is kept
/// does not read.
result<http::tls_identity> load_or_make_identity(const identity_request& r);

/// PEM, unencrypted. Errors name the file; errc::malformed if it has no such key.
result<crypto::key> read_private_key(const std::string& file);
/// Certificate chain and key from PEM files; errors name the file.
result<http::tls_identity> load_identity(const std::string& certificate_file,
                                         const std::string& key_file);

} // namespace custos::runtime
