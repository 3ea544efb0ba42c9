#pragma once
// Between wire.cpp and key_wire.cpp; nobody else includes this.

#include "adapters/crypto/crypto.hpp"
#include "adapters/json/json.hpp"
#include "messages/key_owner.hpp"
#include "messages/keys.hpp"
#include "messages/protocol/attestation/or_default.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

using attestation::or_default;

inline constexpr std::size_t small_body_bytes_max = 64U << 10U;

inline boost::json::string b64(byte_view data) {
  return boost::json::string(crypto::base64url(data));
}

/// The context of a ciphertext is left out where it is empty.
inline boost::json::object with_context(boost::json::object o, byte_view context) {
  if (!context.empty())
    o["context"] = b64(context);
  return o;
}
inline result<bytes> context_of(json::object& o) {
  return or_default(o.optional_base64url("context", context_bytes_max));
}

/// Reads the owner that a caller chose for a new key. It is empty if the provider decides.
inline result<std::string> requested_owner(json::object& o) {
  return or_default(o.optional_string("owner", owner_choice_bytes_max));
}

} // namespace custos::gateway
