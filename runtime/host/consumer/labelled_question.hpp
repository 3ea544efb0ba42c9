#pragma once
// Adds to a key request what the register of keys shows about the key.

#include "actors/host/client/agent_client.hpp"

#include <boost/json.hpp>

namespace custos::runtime {

/// Asks the agent about the key in `file`, which opens `disk` unless that is empty. `key` is sent
/// along if it is not null.
result<json::object> ask_with_label(const host::agent_address& agent, boost::json::object question,
                                    const std::string& file, const std::string& disk,
                                    const crypto::secret_bytes* key = nullptr);

} // namespace custos::runtime
