#pragma once
// custos-host token (docs/hosts/integrations.md).

#include "actors/host/client/agent_client.hpp"

namespace custos::runtime {

struct login_token_options {
  std::string audience;
  std::string format = "jwt"; ///< It may also be "kubernetes".
};

/// Prints a login token, and returns the exit code. Fails if the agent or the node refuses.
result<int> print_login_token(const host::agent_address& agent, const login_token_options& options);

} // namespace custos::runtime
