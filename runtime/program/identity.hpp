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
  /// These convert the key to and from the content of its file.
  std::function<result<crypto::secret_bytes>(const crypto::key&)> encode = &crypto::key::pkcs8_der;
  std::function<result<crypto::key>(byte_view)> decode = crypto::private_key_from_pkcs8;
};
/// Creates a key and a self-signed server certificate for it.
result<http::tls_identity> make_identity(const std::string& name,
                                         const std::vector<std::string>& addresses);
/// A self-signed TLS identity, made at the first start and kept. errc::corrupted if what is kept
/// does not read.
result<http::tls_identity> load_or_make_identity(const identity_request& r);

/// Certificate chain and key from PEM files; errors name the file.
result<http::tls_identity> load_identity(const std::string& certificate_file,
                                         const std::string& key_file);

} // namespace custos::runtime
