#pragma once
// The host agent: enrols the attestation key, attests, keeps the token fresh, asks for keys; goes
// to the next node when one does not answer (any node answers any request). Thread context: a
// scheduled actor; TPM and HTTP are elsewhere.

#include "actors/host/agent/attested_clock.hpp"
#include "actors/host/agent/config_store.hpp"
#include "actors/host/agent/service_clients.hpp"
#include "messages/clock.hpp"
#include "messages/interfaces.hpp"

#include <functional>
#include <memory>

namespace custos::host {

struct agent_dependencies {
  host_id host;
  tpm_api tpm;
  std::shared_ptr<rocksdb::kv_store> store;
  clock_source now;                      ///< the host's own clock, which only schedules attempts
  std::shared_ptr<attested_clock> clock; ///< judges token and certificate; each token sets it
  /// If false, the certificate of the attestation key is used until a node refuses it.
  bool renews_certificate = true;
  service_clients::connector connect;
  std::function<void(const host_status&)> report; ///< told of every change, for the log
  /// If set, a token for reporting to others is asked for, too, and comes here; an empty one when
  /// the last one no longer says the truth.
  std::function<void(const std::string& token)> publish;
};

host_agent_api spawn_agent(caf::actor_system& system, agent_dependencies given);

} // namespace custos::host
