#pragma once
// The host's TPM in its management API: what it is, its logs and keys, and secrets that were sealed
// for it. Thread rule: handlers run on socket threads; the TPM's work is done by its actor.

#include "actors/gateway/serving/router.hpp"
#include "messages/interfaces.hpp"
#include "runtime/server/bridge.hpp"

#include <filesystem>

namespace custos::runtime {

/// Calls to the TPM in flight; the host's own attestation waits behind them.
inline constexpr std::size_t tpm_calls_max = 4;

class host_tpm_routes {
public:
  host_tpm_routes(bridge& calls, managed_tpm_api tpm, std::filesystem::path event_log)
      : calls_(calls), tpm_(std::move(tpm)), event_log_(std::move(event_log)) {}
  /// The routes use this object as long as they are called.
  void add_to(gateway::router& routes);

private:
  template <class Out, class Message>
  void ask(Message message, const http::responder& respond,
           std::function<http::response(Out&)> answer);
  result<void> unseal(const gateway::routed_request& r, const http::responder& respond);

  bridge& calls_;
  managed_tpm_api tpm_;
  std::filesystem::path event_log_;
  /// Answers that are late come when these routes may be gone.
  std::shared_ptr<admission> at_a_time_ = std::make_shared<admission>(tpm_calls_max);
};

} // namespace custos::runtime
