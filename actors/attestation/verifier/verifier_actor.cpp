#include "actors/attestation/verifier/verifier_actor.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/hosts/shared_refusal.hpp"
#include "actors/attestation/verifier/announcement.hpp"
#include "adapters/json/json.hpp"
#include "messages/caf_error.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"

#include <boost/json.hpp>

namespace custos::attestation {

namespace {

/// A binding is synced to disk before the first token is given.
constexpr std::chrono::seconds binding_budget{10};

class verifier_actor : public verifier_api::base {
public:
  verifier_actor(caf::actor_config& config, verifier_dependencies given)
      : verifier_api::base(config), deps_(std::move(given)), core_(deps_.keys, deps_.shared),
        config_(deps_.config) {
    set_default_handler(caf::drop);
  }
  const char* name() const override { return "attestation_verifier"; }

  verifier_api::behavior_type make_behavior() override {
    return {
        [this](const attestation_key_request& request) -> caf::result<attestation_key_issued> {
          return to_caf(guarded(
              [&] { return core_.issue_attestation_key(request, config_.get(), deps_.now()); }));
        },
        [this](const evidence& e) {
          const host_id name(core_.sender_of(e, *config_.get()));
          if (name == e.host)
            return on_evidence(e);
          auto renamed = e;
          renamed.host = name;
          return on_evidence(renamed);
        },
    };
  }

private:
  caf::result<attestation_granted> on_evidence(const evidence& e) {
    const auto began = ticks();
    const auto config = config_.get();
    auto found = guarded([&] { return core_.appraise_before_binding(e, config, deps_.now()); });
    if (!found)
      return refuse(e.host, counted(std::move(found).failure(), began).failure());
    if (found->unbound && !found->partial)
      return bind(e, *std::move(found), began);
    auto granted = counted(guarded([&] { return core_.issue(*found, e, config, deps_.now()); }),
                           began, found->partial ? "ima-part" : "ok");
    if (!granted || !e.next_boot || found->partial)
      return to_caf(std::move(granted));
    auto promise = make_response_promise<attestation_granted>();
    take_next_boot(e, *found, *std::move(granted), promise);
    return promise;
  }

  /// Answers with the refusal. One for an older state of the TPM is stored first. If that fails,
  /// the host's next attempt repeats it.
  caf::result<attestation_granted> refuse(const host_id& host, const error& why) {
    const bool is_older = why.reason == cause::rolled_back || why.reason == cause::cloned;
    const auto boots = is_older && deps_.config_store
                           ? with_newest_state(*config_.get(), *deps_.shared.hosts, host)
                           : std::nullopt;
    if (!boots)
      return to_caf(result<attestation_granted>(why));
    auto promise = make_response_promise<attestation_granted>();
    request(deps_.config_store, binding_budget, command_to_store(host, *boots))
        .then([promise, why](const config_applied&) mutable { promise.deliver(to_caf(why)); },
              [promise, why](const caf::error&) mutable { promise.deliver(to_caf(why)); });
    return promise;
  }

  [[nodiscard]] config_command command_to_store(const host_id& host,
                                                const host_boots& boots) const {
    config_command command;
    command.kind = object_kind::host_boots;
    command.name = host;
    command.actor = deps_.node;
    command.document = document_of(boots);
    return command;
  }

  /// What the host announced is accepted once it is stored: it may boot at any time after the
  /// answer.
  void take_next_boot(const evidence& e, const appraisal& found, attestation_granted granted,
                      caf::typed_response_promise<attestation_granted> promise) {
    const auto config = config_.get();
    const auto taken = guarded([&] { return take_announcement(found, e, *config, deps_.now()); });
    auto answer = [granted = std::move(granted), promise](next_boot_answer given) mutable {
      granted.next_boot = std::move(given);
      promise.deliver(std::move(granted));
    };
    if (!taken)
      return answer({false, taken.failure().message});
    const auto& boots = taken->to_store;
    if (!boots)
      return answer(taken->answer);
    if (taken->answer.waiting && !deps_.shared.hosts->spend_announcement(e.host, deps_.now()))
      return answer(
          {false,
           "this host has announced too many boots; repeat `custos-host announce` in a minute"});
    request(deps_.config_store, binding_budget, command_to_store(e.host, *boots))
        .then([answer, given = taken->answer](const config_applied&) mutable { answer(given); },
              [answer](const caf::error& failed) mutable {
                answer({false, "it could not be stored: " + from_caf(failed).message});
              });
  }

  result<attestation_granted> counted(result<attestation_granted> outcome, std::uint64_t began,
                                      const char* good = "ok") const {
    deps_.counters->count(outcome ? good : reason_of(outcome.failure()), ticks() - began);
    return outcome;
  }

  /// Host, EK and AK are bound in one write that creates, before the first token: of many that come
  /// at once with one host id, one is first (CVE-2025-13609).
  caf::result<attestation_granted> bind(const evidence& e, appraisal found, std::uint64_t began) {
    if (!deps_.config_store)
      return to_caf(
          counted(grant_bound(e, found,
                              make_error(errc::unavailable, "the host cannot be bound: no store")),
                  began));
    config_command command;
    command.action = config_action::create;
    command.kind = object_kind::host;
    command.name = e.host;
    command.actor = deps_.node;
    command.document = json::canonical(
        boost::json::object{{"ek_spki_sha256", crypto::hex(found.claims.ek_spki_sha256)},
                            {"ak_name", crypto::hex(found.claims.ak_name)},
                            {"quarantined", false}});
    auto promise = make_response_promise<attestation_granted>();
    const auto finish = std::make_shared<std::function<void(result<void>)>>(
        [this, promise, began, e, found = std::move(found)](result<void> binding) mutable {
          auto granted = counted(grant_bound(e, found, std::move(binding)), began);
          if (!granted)
            promise.deliver(to_caf(std::move(granted).failure()));
          else if (e.next_boot)
            take_next_boot(e, found, *std::move(granted), promise);
          else
            promise.deliver(*std::move(granted));
        });
    request(deps_.config_store, binding_budget, std::move(command))
        .then([finish](const config_applied&) { (*finish)({}); },
              [finish](const caf::error& failed) { (*finish)(from_caf(failed)); });
    return promise;
  }

  /// After the attempt to bind the host. Where another attestation of it was first, what that one
  /// bound decides.
  result<attestation_granted> grant_bound(const evidence& e, const appraisal& found,
                                          result<void> binding) {
    const auto config = config_.get();
    auto granted = guarded([&]() -> result<attestation_granted> {
      if (!binding && binding.failure().code != errc::already_exists) {
        auto why = std::move(binding).failure();
        if (why.code == errc::forbidden) {
          why.code = errc::attestation_failed;
          why.check = "host-binding";
          why.field = "/host";
        }
        return why;
      }
      CUSTOS_CHECK(verifier_core::check_bound(e.host, found, config));
      return core_.issue(found, e, config, deps_.now());
    });
    core_.record_binding(e, found, granted, deps_.now());
    return granted;
  }

  [[nodiscard]] std::uint64_t ticks() const { return deps_.ticks_us ? deps_.ticks_us() : 0; }

  verifier_dependencies deps_;
  verifier_core core_;
  config_reader config_;
};

} // namespace

void verdict_counters::count(const std::string& reason, std::uint64_t duration_us) {
  std::size_t bucket = 0;
  while (bucket < duration_bounds_us.size() && duration_us > duration_bounds_us.at(bucket))
    ++bucket;
  const std::lock_guard guard(mutex_);
  ++counts_[reason];
  ++durations_.counts.at(bucket);
  durations_.sum_us += duration_us;
}

std::map<std::string, std::uint64_t> verdict_counters::read() const {
  const std::lock_guard guard(mutex_);
  return counts_;
}

verdict_counters::durations verdict_counters::read_durations() const {
  const std::lock_guard guard(mutex_);
  return durations_;
}

std::vector<verifier_api> spawn_verifiers(caf::actor_system& system, std::size_t n,
                                          const verifier_dependencies& given) {
  std::vector<verifier_api> out;
  for (std::size_t i = 0; i < n; ++i)
    out.push_back(system.spawn<verifier_actor>(given));
  return out;
}

} // namespace custos::attestation
