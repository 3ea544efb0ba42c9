#pragma once
// The gateway's side on the I/O threads. A call takes its place under a limit here, before it can
// reach a mailbox, because mailboxes are unbounded. A fast path then serves it on the same thread,
// or it goes to the gateway actor. See docs/decisions/0020.

#include "actors/gateway/calls/admitted_call.hpp"
#include "actors/gateway/calls/limits.hpp"
#include "adapters/http/http.hpp"

#include <atomic>
#include <functional>
#include <memory>
#include <optional>

namespace custos::gateway {

/// What can be served without an actor. All functions are thread-safe, and none of them blocks.
struct fast_paths {
  /// Returns nothing if the evidence cannot be judged inline.
  template <class Evidence>
  using appraisal = std::function<std::optional<result<attestation_granted>>(const Evidence&)>;
  /// Returns false, and does not call back, if the call needs the key provider actor.
  template <class Request>
  using release = std::function<bool(const Request&, const callback<key_released>&)>;

  std::function<challenge()> new_challenge;
  std::function<bool(const host_id&)> is_bound;
  appraisal<evidence> appraise;
  appraisal<evidence_by_digest> appraise_by_digest;
  appraisal<renewal> renew;
  release<generate_key> generate;
  release<decrypt_key> decrypt;
  std::function<void(const issue_login_token&, callback<login_token_issued>)> log_in;
  /// Passes the request to a worker, which counts it under the administrators' limit.
  port<token_key_request, config_document> make_token_key;
};

/// What the gateway actor allows the I/O threads to do. It never changes after it is granted.
struct serving_permit {
  fast_paths serve;
  std::function<void(admitted_call)> send_to_gateway;
};

/// Only the gateway actor may call the functions that are not const. The others are thread-safe.
class entrance {
public:
  explicit entrance(const in_flight_limits& sizes) : limits_(sizes) {}

  /// Returns the ports through which the routes call services. They must not outlive this object.
  /// A call fails with errc::overloaded over its limit, and with errc::unavailable while there is
  /// no permit.
  [[nodiscard]] service_ports ports() const;
  [[nodiscard]] bool is_open() const { return permit_.load(std::memory_order_acquire) != nullptr; }
  [[nodiscard]] call_limits& limits() const { return limits_; }
  /// Returns the counters of the API's listener, or zeros if it is closed.
  [[nodiscard]] http::server_counters api_counters() const;

  /// Sets the listener for api_counters(). Call it before any other thread can ask for them.
  void report_on(const std::shared_ptr<const http::server>& api) { api_ = api; }
  /// Lets calls in. It may be called only once.
  void grant(serving_permit permit);
  /// Refuses further calls. Those that have begun may finish.
  void withdraw() { permit_.store(nullptr, std::memory_order_release); }

private:
  template <class Request, class Answer>
  void connect(port<Request, Answer>& out) const;

  mutable call_limits limits_;
  std::weak_ptr<const http::server> api_;
  /// It stays after withdraw(), so that a call needs neither a lock nor a reference count.
  std::unique_ptr<const serving_permit> granted_;
  std::atomic<const serving_permit*> permit_ = nullptr;
};

} // namespace custos::gateway
