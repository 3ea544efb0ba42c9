#pragma once
// Keys for local consumers while no node answers. It passes every request on to the agent, seals
// into the TPM what the provider lets a host keep, and asks a node about each such key every hour:
// that reports its uses, and renews or ends it. Thread context: detached, since it writes the
// store.

#include "actors/host/agent/attested_clock.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/interfaces.hpp"

#include <functional>
#include <memory>

namespace custos::host {

/// Further keys are given and not kept.
inline constexpr std::size_t kept_keys_max = 1024;

struct kept_keys_dependencies {
  host_agent_api agent;
  sealing_tpm_api tpm;
  std::shared_ptr<rocksdb::kv_store> store;
  std::shared_ptr<const attested_clock> clock;
  /// For the log; `event` is the line's name.
  std::function<void(const std::string& event, const std::string& detail)> say;
  /// The id of a quarantine or denial that this boot's initramfs has met. It ends all keys, once.
  std::string shut_out = {};
};

kept_keys_api spawn_kept_keys(caf::actor_system& system, kept_keys_dependencies given);
/// The same on the scheduler's threads, for tests.
kept_keys_api spawn_kept_keys_scheduled(caf::actor_system& system, kept_keys_dependencies given);

} // namespace custos::host
