#pragma once
// As much of OpenPGP (RFC 9580) as is needed around gpgv. Pure.

#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <vector>

namespace custos::debian {

struct keyring {
  bytes packets;                         ///< The binary form, which gpgv needs.
  std::vector<std::string> fingerprints; ///< Those of the primary keys, sorted, in lower-case hex.
};
/// Reads public keys, binary or armoured. Revoked ones get no fingerprint. Fails if there are none,
/// or if there is a secret key.
result<keyring> read_keyring(byte_view file);

/// Fails unless the text is one signed message with a few signatures, and nothing else. Other
/// packets could keep gpgv busy without end.
result<void> check_clearsigned(std::string_view text);

/// Returns the sorted fingerprints of the primary keys whose signatures are good, from the status
/// lines of gpgv. It is empty if any signature is bad. Expired and revoked keys do not count.
std::vector<std::string> good_signers(std::string_view status);

} // namespace custos::debian
