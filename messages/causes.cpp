#include "messages/causes.hpp"

#include "messages/earlier/cause_in_words.hpp"

#include <array>
#include <memory>
#include <string_view>
#include <utility>

namespace custos {

namespace {

/// Other releases read these names, so they must not change.
constexpr auto names_of_causes = std::to_array<std::pair<cause, std::string_view>>({
    {cause::missing_privilege, "missing-privilege"},
    {cause::wrong_login, "wrong-login"},
    {cause::no_such_object, "no-such-object"},
    {cause::boot_already_accepted, "boot-already-accepted"},
    {cause::firmware_withdrawn, "firmware-withdrawn"},
    {cause::tpm_of_other_host, "tpm-of-other-host"},
    {cause::tpm_of_quarantined_host, "tpm-of-quarantined-host"},
    {cause::other_tpm, "other-tpm"},
    {cause::denied, "denied"},
    {cause::quarantined, "quarantined"},
    {cause::needs_endorsement_password, "needs-endorsement-password"},
    {cause::crl_overdue, "crl-overdue"},
    {cause::certificate_dates, "certificate-dates"},
    {cause::servers_unreachable, "servers-unreachable"},
    {cause::rolled_back, "rolled-back"},
    {cause::cloned, "cloned"},
});

} // namespace

error caused_by(cause reason, error e, error_facts facts) {
  e.reason = reason;
  e.facts.reset();
  if (!facts.host.empty() || !facts.image.empty())
    e.facts = std::make_shared<const error_facts>(std::move(facts));
  return e;
}

error no_such_object(std::string field, std::string message) {
  return caused_by(cause::no_such_object,
                   field_error(errc::not_found, std::move(field), std::move(message)));
}

const error_facts& facts_of(const error& e) {
  static const error_facts empty;
  return e.facts ? *e.facts : empty;
}

std::optional<stated_cause> stated_cause_of(const error& e) {
  for (const auto& [reason, name] : names_of_causes)
    if (reason == e.reason)
      return stated_cause{std::string(name), facts_of(e).host, facts_of(e).image};
  return std::nullopt;
}

error with_received_cause(error e, const std::optional<stated_cause>& stated) {
  if (!stated)
    return with_cause_in_words(std::move(e));
  for (const auto& [reason, name] : names_of_causes)
    if (name == stated->name)
      return caused_by(reason, std::move(e), {stated->host, stated->image});
  return caused_by(cause::none, std::move(e));
}

error received_refusal(std::string check, std::string message,
                       const std::optional<stated_cause>& stated) {
  auto e = make_error(errc::attestation_failed, std::move(message));
  e.check = std::move(check);
  return with_received_cause(std::move(e), stated);
}

} // namespace custos
