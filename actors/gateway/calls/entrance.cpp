#include "actors/gateway/calls/entrance.hpp"

#include <tuple>
#include <utility>

namespace custos::gateway {

namespace {

/// Decides, by the type of a request, which limit it counts under and which fast path may serve it.
class permitted_calls {
public:
  permitted_calls(const serving_permit& permit, call_limits& limits)
      : permit_(permit), limits_(limits) {}

  /// A request that has no function of its own always goes to the gateway actor.
  template <class Request, class Answer>
  void take(Request request, callback<Answer> done) const {
    send(key_request<Request> ? limits_.key_requests : limits_.admin_requests, std::move(request),
         std::move(done));
  }

  void take(make_challenge /*request*/, const callback<challenge>& done) const {
    done(permit_.serve.new_challenge());
  }

  void take(attestation_key_request&& request, callback<attestation_key_issued> done) const {
    send(limits_.attestation_keys, std::move(request), std::move(done));
  }

  void take(evidence&& e, callback<attestation_granted> done) const {
    if (!permit_.serve.is_bound(e.host))
      return send(limits_.first_attestations, std::move(e), std::move(done));
    if (const auto place = limits_.attestations.try_enter(); !place)
      return done(too_many_calls());
    else if (auto outcome = permit_.serve.appraise(e))
      return done(*std::move(outcome));
    send(limits_.attestations, std::move(e), std::move(done));
  }

  void take(evidence_by_digest&& e, const callback<attestation_granted>& done) const {
    appraise_short(permit_.serve.appraise_by_digest, e, done, "/event_log_sha256",
                   "this node needs the boot log: send the same evidence with it to "
                   "/attestation/v1/tokens");
  }

  void take(renewal&& r, const callback<attestation_granted>& done) const {
    appraise_short(permit_.serve.renew, r, done, "/ak_certificate_sha256",
                   "this node needs the evidence: send it with the same ticket and quote to "
                   "/attestation/v1/tokens/by-digest");
  }

  void take(generate_key&& request, callback<key_released> done) const {
    release(permit_.serve.generate, std::move(request), std::move(done));
  }

  void take(decrypt_key&& request, callback<key_released> done) const {
    release(permit_.serve.decrypt, std::move(request), std::move(done));
  }

  void take(issue_login_token&& request, callback<login_token_issued> done) const {
    auto place = limits_.key_requests.try_enter();
    if (!place)
      return done(too_many_calls());
    permit_.serve.log_in(request, holding(std::move(place), std::move(done)));
  }

  void take(token_key_request&& request, callback<config_document> done) const {
    permit_.serve.make_token_key(std::move(request), std::move(done));
  }

private:
  template <class Request, class Answer>
  void send(admission& limit, Request request, callback<Answer> done) const {
    auto place = limit.try_enter();
    if (!place)
      return done(too_many_calls());
    permit_.send_to_gateway({open_call<Request, Answer>{
        std::move(request), holding(std::move(place), std::move(done))}});
  }

  /// A short form of evidence is judged inline or not at all. `field` names what is unknown then.
  template <class Short>
  void appraise_short(const fast_paths::appraisal<Short>& appraise, const Short& e,
                      const callback<attestation_granted>& done, const char* field,
                      const char* needed) const {
    const auto place = limits_.attestations.try_enter();
    if (!place)
      return done(too_many_calls());
    auto outcome = appraise(e);
    done(outcome ? *std::move(outcome) : field_error(errc::not_found, field, needed));
  }

  /// Serves a key inline if its primary key is in memory, and otherwise sends the call on.
  template <class Request>
  void release(const fast_paths::release<Request>& serve, Request&& request,
               callback<key_released> done) const {
    if (auto place = limits_.key_requests.try_enter(); !place)
      return done(too_many_calls());
    else if (serve(request, holding(std::move(place), done)))
      return;
    send(limits_.key_requests, std::forward<Request>(request), std::move(done));
  }

  const serving_permit& permit_;
  call_limits& limits_;
};

} // namespace

template <class Request, class Answer>
void entrance::connect(port<Request, Answer>& out) const {
  out = [this](Request&& request, callback<Answer>&& done) {
    const auto* const permit = permit_.load(std::memory_order_acquire);
    if (permit == nullptr)
      return done(make_error(errc::unavailable, "the service is stopping"));
    permitted_calls(*permit, limits_).take(std::move(request), std::move(done));
  };
}

service_ports entrance::ports() const {
  service_ports all;
  std::apply([this](auto&... one) { (this->connect(one), ...); }, all);
  return all;
}

http::server_counters entrance::api_counters() const {
  const auto api = api_.lock();
  return api ? api->counters() : http::server_counters();
}

void entrance::grant(serving_permit permit) {
  granted_ = std::make_unique<const serving_permit>(std::move(permit));
  permit_.store(granted_.get(), std::memory_order_release);
}

} // namespace custos::gateway
