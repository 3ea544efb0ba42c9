#pragma once
// The folder of a fleet: the hosts' keys, certificates of a test CA for their TPMs, what they
// booted, and what a cluster gave them. Blocks for files.
//
//     ek-ca.pem      for `custos trust add-ca`
//     event-log.bin  for `custos image export --event-log`
//     ima-log.bin    if somebody adds it, the hosts have measured this software
//     hosts.bin      private keys and certificates; written once
//     enrolled.bin   certificates of attestation keys, from one cluster
//     runs.bin       how often the fleet was opened: every run is a new boot of all hosts

#include "bench/load/virtual_host.hpp"

#include <cstddef>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace custos::load {

inline constexpr std::size_t fleet_hosts_max = 100'000;

struct fleet_options {
  std::size_t hosts = 1000; ///< 1 to fleet_hosts_max
  ak_kind ak = ak_kind::p256;
  /// Of the event log and of quotes, in this order; SHA-256 and SHA-384 are known.
  std::vector<crypto::hash_alg> banks{crypto::hash_alg::sha256, crypto::hash_alg::sha384};
  /// Hosts are called "load-000001" and so on. A cluster knows a host by name and TPM: fleets that
  /// one cluster sees need different names. 1 to 32 of a-z, 0-9 and "-".
  std::string names = "load";
  std::int64_t now = 0; ///< unix seconds: certificates are valid from then on
  unsigned threads = 1;
  /// Told how many hosts are made, after each; may be empty. Called by one thread at a time.
  std::function<void(std::size_t)> progress;
};

struct fleet_use {
  /// The cluster that the hosts talk to, by whatever of it stays the same (its CA's certificate):
  /// what another one gave them is forgotten.
  std::string cluster;
  std::int64_t now = 0; ///< unix seconds: what has expired is forgotten, too
  std::size_t hosts_max = fleet_hosts_max;
  unsigned threads = 1;
};

class fleet {
public:
  /// Makes the folder, or fills it. errc::already_exists: it holds a fleet.
  static result<void> make(const std::filesystem::path& folder, const fleet_options& options);

  /// The first hosts of the folder, which have just booted. Fails if another process has the fleet
  /// open: two would turn back each other's TPM clocks.
  static result<fleet> open(const std::filesystem::path& folder, const fleet_use& use);
  /// Keeps what the cluster gave the hosts; nothing else changes in a run.
  [[nodiscard]] result<void> save() const;

  [[nodiscard]] std::vector<virtual_host>& hosts() { return hosts_; }
  [[nodiscard]] const std::filesystem::path& folder() const { return folder_; }

private:
  fleet() = default;
  [[nodiscard]] result<void> load_enrolments(std::int64_t now);

  std::filesystem::path folder_;
  std::shared_ptr<const int> lock_; ///< the folder's descriptor
  bytes cluster_;                   ///< digest
  std::vector<virtual_host> hosts_;
  std::vector<ak_enrolment> others_; ///< of the hosts behind them
};

} // namespace custos::load
