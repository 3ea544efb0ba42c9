#pragma once
// The requests and answers on the agent's socket that carry a key.

#include "messages/secrets/secret_bytes.hpp"

#include <boost/json/fwd.hpp>

namespace custos::host {

/// Returns the line {"key":"...",others}, and leaves no copy of the key.
crypto::secret_bytes key_line(const crypto::secret_bytes& key, const boost::json::object& others);

} // namespace custos::host
