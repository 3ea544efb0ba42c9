#pragma once
// Small messages of the process itself.

#include "messages/bytes.hpp"
#include "messages/error.hpp"
#include "messages/secrets/wiped_bytes.hpp"
#include "messages/secrets/wiped_text.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace caf {
class event_based_actor;
}

namespace custos {

/// Asks a verifier for a fresh challenge.
struct make_challenge {};

/// One line of the audit log: who did what to what, and how it ended. Never holds a secret.
struct audit_record {
  std::string actor;   ///< principal, host id, or "anonymous"
  std::string remote;  ///< address:port
  std::string action;  ///< "key.generate", "config.put", "attest.token" ...
  std::string object;  ///< what it was done to
  std::string outcome; ///< "ok", or the error's name
  std::string detail;  ///< reason, check, message
  /// Whether an attestation came with the host's next boot. It is not written to the log.
  bool announces_boot = false;

  /// The record with how it ended.
  template <class T>
  [[nodiscard]] audit_record ended(const result<T>& how) const {
    auto out = *this;
    out.outcome = how ? "ok" : std::string(to_string(how.failure().code));
    if (!how)
      out.detail = how.failure().message;
    return out;
  }
};

/// The same, answered only when the record is on disk: for what may not happen unaudited.
struct audit_append {
  audit_record record;
};
struct audit_appended {
  std::uint64_t sequence = 0; ///< of the record in the log's chain, from 1
};

/// What an Asio stream tells the actor that owns it. Bytes may hold key material.
struct socket_event {
  enum class what : std::uint8_t { connected, received, closed };
  what kind = what::closed;
  std::uint64_t connection = 0; ///< which attempt: late events of an older one are ignored
  std::shared_ptr<crypto::wiped_bytes> data; ///< with received
  std::optional<error> why;                  ///< with closed
};

/// Time for whatever the actor does from time to time.
struct tick {
  std::uint64_t id = 0;
};

/// Stop taking new work, answer with `drained` when the last work in hand is done.
struct drain {};
struct drained {};

/// What a member of a fan-out answered, from a socket's thread to the actor of the fan-out.
struct member_answered {
  std::size_t target = 0; ///< its index
  std::uint32_t attempt = 0;
  unsigned status = 0; ///< of HTTP
  std::string body;
  std::optional<error> failure; ///< why there is no answer
};

/// Runs in the context of the bridge actor (runtime/server/bridge).
struct deferred_call {
  std::shared_ptr<std::function<void(caf::event_based_actor*)>> run;
};

} // namespace custos
