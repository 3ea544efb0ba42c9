#pragma once
// The parts that the processes of custos-transit and custos-kubernetes share.

#include "actors/integrations/keyring.hpp"
#include "runtime/integrations/connections.hpp"
#include "runtime/program/program.hpp"

namespace custos::integrations {

struct service_options {
  std::string agent_socket = "/run/custos-host/agent.sock";
  runtime::common_options common;
};
/// Adds the options for the agent's socket and the log.
void add_service_options(runtime::program& app, service_options& options);
/// Returns a check for options that name a provider, a host group or a program.
CLI::Validator object_name_check();

/// Returns a function that calls the agent at this socket.
agent_call agent_at(std::string socket);
/// Returns the seconds since the machine booted, including any time that it was suspended.
std::int64_t seconds_since_boot();

struct periodic_work {
  std::chrono::seconds pause;
  std::function<void()> run;
};

struct service_plan {
  std::vector<std::string> addresses; ///< See listen_locally().
  unsigned socket_mode = 0600;
  std::size_t connections_max = 0;
  conversation_source accept;
  std::vector<periodic_work> work; ///< Each item runs on its own thread.
};

/// Serves until a signal arrives, and then ends the process, which has no state to save. Returns an
/// exit code only if the service cannot start.
int run_service(const std::string& name, const service_options& options, const service_plan& plan);

/// Accepts the values of --also-open.
CLI::Validator key_source_check();

} // namespace custos::integrations
