#pragma once
// One visit to a key server, by hand: does it answer, who is it, do we trust each other, what can
// it do, how is that key. Blocks the calling thread.

#include "adapters/crypto/x509.hpp"
#include "adapters/kmip/session.hpp"
#include "adapters/tls/stream.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace custos::cli {

struct ping_question {
  tls::stream_options server;
  std::string username;         ///< empty, and no device: no credential
  kmip::device_identity device; ///< in the place of a user name
  crypto::secret_ptr password;
  std::string key_id; ///< empty: no key is asked for
  std::chrono::milliseconds timeout{10000};
};

struct ping_answer {
  bool reached = false;                         ///< it speaks TLS
  bool client_trust_server = false;             ///< we trust what it presents
  bool server_trust_client = false;             ///< it answered us
  std::string presented;                        ///< its chain, PEM; empty if it came to none
  std::vector<kmip::protocol_version> versions; ///< all it has, or the one that was found
  kmip::capabilities server;
  std::string key_state; ///< empty: not asked, or it has none
  std::chrono::microseconds connected_after{0};
  std::chrono::microseconds round_trip{0}; ///< of one request on the open connection
  /// What went wrong; then what is above is as far as it came. errc::forbidden: one half of the
  /// trust is missing; unavailable, timeout: it cannot be reached; else of the key or the protocol.
  std::optional<error> failure;
};

ping_answer ping(http::io_pool& pool, const ping_question& q);

} // namespace custos::cli
