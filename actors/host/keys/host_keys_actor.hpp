#pragma once
// The host's own keys and ciphertexts: encrypts what consumers bring, and brings the configured
// files under a new primary key when there is one. Thread context: a detached actor, because it
// reads, writes and syncs files; the host agent makes its calls to the key service.

#include "adapters/rocksdb/kv_store.hpp"
#include "messages/clock.hpp"
#include "messages/interfaces.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace custos::host {

struct host_keys_dependencies {
  host_agent_api agent;
  std::shared_ptr<rocksdb::kv_store> store;
  clock_source now;
  std::vector<std::string> rewrap; ///< patterns and folders (find_ciphertexts)
  std::uint32_t check_s = 300;     ///< between two checks, shortened by up to a quarter
  std::function<void(const rewrap_status&)> report; ///< told after every check
  /// The usual places of ciphertexts. They are rewrapped too.
  std::vector<std::string> usual_places;
  /// Receives each ciphertext that has replaced another.
  std::function<void(ciphertext_replaced)> replaced = [](const ciphertext_replaced&) {};
  std::string credentials; ///< The folder with the ciphertexts of units.
  /// Receives the reason why files could not be reported to the register of keys, when it changes.
  /// If this is empty, no files are reported.
  std::function<void(const error&)> not_reported;
  /// Returns the latest rekey that the host knows of.
  std::function<std::int64_t()> rekey = [] { return std::int64_t{0}; };
};

host_keys_api spawn_host_keys(caf::actor_system& system, host_keys_dependencies given);
/// The same on the scheduler's threads, for tests.
host_keys_api spawn_host_keys_scheduled(caf::actor_system& system, host_keys_dependencies given);

} // namespace custos::host
