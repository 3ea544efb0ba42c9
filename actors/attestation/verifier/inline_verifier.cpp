#include "actors/attestation/verifier/inline_verifier.hpp"

#include "actors/attestation/hosts/host_table.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"

namespace custos::attestation {

namespace {

/// An image's policy may verify a signature for each entry. A host without IMA has one entry.
constexpr std::size_t inline_judged_ima_bytes_max = 4096;

template <class Evidence>
Evidence under_name(Evidence e, std::string_view name) {
  if constexpr (std::same_as<Evidence, evidence>)
    e.host = name;
  else
    e.rest.host = name;
  return e;
}

} // namespace

inline_verifier::inline_verifier(inline_verifier_dependencies given, std::size_t verifiers)
    : deps_(std::move(given)) {
  for (std::size_t i = 0; i < verifiers; ++i)
    verifiers_.push_back(std::make_unique<verifier>(deps_));
}

challenge inline_verifier::make_challenge() const {
  return make_ticket(deps_.keys->challenge_key->reveal_secret(), deps_.now(),
                     *deps_.config->load());
}

template <class Evidence>
std::optional<result<attestation_granted>> inline_verifier::grant(const evidence& about,
                                                                  const Evidence& e) {
  if (!stands_alone(about) || about.event_log.size() + about.os_log.size() + about.ima_log.size() >
                                  inline_event_log_bytes_max)
    return std::nullopt;
  const auto began = deps_.ticks_us();
  auto& by = *verifiers_[std::hash<std::string>{}(about.host) % verifiers_.size()];
  const auto judge = [&]() -> std::optional<result<attestation_granted>> {
    const std::lock_guard guard(by.mutex);
    // One configuration for all of it: a host that is bound in it stays so until the token is made.
    const auto config = by.config.get();
    const auto name = by.core.sender_of(e, *config);
    if (!config->hosts.contains(name))
      return std::nullopt; // it has to be bound first
    // Only an actor can store the refusal of an older state of the TPM. A renewal is never refused.
    if constexpr (!std::same_as<Evidence, renewal>)
      if (const auto quote = tpm::parse_quote(about.quote);
          quote && deps_.shared.hosts->has_seen_later(name, quote->clock))
        return std::nullopt;
    if (about.ima_log.size() > inline_judged_ima_bytes_max && by.core.judges_ima(config))
      return std::nullopt;
    return guarded([&] {
      return name == about.host ? by.core.grant(e, config, deps_.now())
                                : by.core.grant(under_name(e, name), config, deps_.now());
    });
  };
  auto outcome = judge();
  if (outcome)
    deps_.count(*outcome ? "ok" : reason_of(outcome->failure()), deps_.ticks_us() - began);
  return outcome;
}

std::optional<result<attestation_granted>> inline_verifier::appraise(const evidence& e) {
  return grant(e, e);
}

std::optional<result<attestation_granted>> inline_verifier::appraise(const evidence_by_digest& e) {
  return grant(e.rest, e);
}

std::optional<result<attestation_granted>> inline_verifier::appraise(const renewal& r) {
  return grant(r.rest, r);
}

} // namespace custos::attestation
