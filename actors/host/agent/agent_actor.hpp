#pragma once
// The host agent as a scheduled actor. Its logic is in agent_core.hpp; TPM and HTTP are elsewhere.

#include "actors/host/agent/agent_core.hpp"
#include "messages/interfaces.hpp"

namespace custos::host {

struct agent_dependencies : agent_settings {
  tpm_api tpm;
};

host_agent_api spawn_agent(caf::actor_system& system, agent_dependencies given);

} // namespace custos::host
