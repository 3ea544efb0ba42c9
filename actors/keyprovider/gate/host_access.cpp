#include "actors/keyprovider/gate/host_access.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/refusal.hpp"
#include "adapters/text/strings.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

/// "it is for the hosts db-1, the patterns db-*"
std::string hosts_of(const access_rule& rule) {
  std::string out;
  for (const auto& [what, names] : {std::pair{"the hosts ", &rule.hosts},
                                    {"the patterns ", &rule.host_patterns},
                                    {"the host groups ", &rule.host_groups}})
    if (!names->empty())
      out.append(out.empty() ? "" : ", ").append(what).append(text::joined(*names));
  return out;
}

access_refusal refused_by(const access_rule& rule, const unmet_part& unmet) {
  access_refusal out{std::string(checks::gate_access), {}, "/access/", std::string(unmet.value)};
  out.field += unmet.name;
  if (unmet.name == "images") {
    out.message = "the provider is for the images " + text::joined(rule.images) +
                  ", and the host was attested with " + out.value;
  } else if (unmet.name == "hosts") {
    out.message = "the provider is for " + hosts_of(rule) + ", and the host is not among them";
  } else {
    const std::string claim(unmet.claim);
    out.field += "/" + claim;
    out.message = "the provider is for tokens with " + claim + " " +
                  text::joined(rule.claims.at(claim)) + ", and that of the host says " +
                  (out.value.empty() ? "nothing of it" : out.value);
  }
  return out;
}

access_refusal refused_for(const error& why) {
  return {why.check, why.message,          {},
          {},        stated_cause_of(why), why.code == errc::attestation_failed};
}

/// The host has a token that is still good, as far as its verdict tells.
result<void> check_verdict(const host_verdict& last, const token_facts& token, std::int64_t now) {
  if (last.at == 0)
    return refusal(errc::token_invalid, "gate-token", "the host has not attested");
  if (!last.accepted)
    return received_refusal(last.check, "the host is not attested: " + last.message, last.cause);
  if (token.expires <= now)
    return refusal(errc::token_invalid, "gate-token",
                   "the host's token has expired, and it has not attested since");
  return {};
}

} // namespace

std::optional<host_record> before_other_tpm(const host_record& host) {
  if (host.last.check != checks::host_binding || !host.earlier_acceptance || host.failed_since != 0)
    return std::nullopt;
  auto out = host;
  out.last = *host.earlier_acceptance;
  return out;
}

token_facts verdict_claims(const host_record& host) {
  token_facts out;
  out.host = host.host;
  out.issued = host.last.at;
  out.reset_count = host.reset_count;
  out.restart_count = host.restart_count;
  out.image = host.last.image;
  out.image_version = host.last.image_version;
  out.secure_boot = host.last.secure_boot;
  out.ima_entries = host.last.ima_entries;
  if (host.software && host.is_software_current)
    out.loaded_software = host.software->state;
  out.accepted_boot = host.last.accepted_boot;
  out.findings = host.last.findings;
  return out;
}

token_facts last_token(const host_record& host, const config_snapshot& config,
                       const attestation::tpm_finding* tpm) {
  auto out = verdict_claims(host);
  out.expires =
      host.last.expires != 0 ? host.last.expires : host.last.at + config.settings.token_life_s;
  if (const auto bound = config.hosts.find(host.host); bound != config.hosts.end())
    std::ranges::copy_n(bound->second.ek_spki_sha256.begin(),
                        static_cast<std::ptrdiff_t>(std::min(bound->second.ek_spki_sha256.size(),
                                                             out.ek_spki_sha256.size())),
                        out.ek_spki_sha256.begin());
  out.ak_name = host.ak_name;
  out.basis = attestation::decode_basis(host.last.basis);
  if (!out.basis && tpm != nullptr)
    out.basis.emplace().tpm = tpm->basis;
  return out;
}

result<void> check_token_of(const host_record& host, const token_facts& token,
                            const config_snapshot& config, const attestation::trust_index& trust,
                            std::int64_t now) {
  if (!config.settings.services_enabled)
    return refusal(errc::unavailable, "services-disabled",
                   "the trust authority cluster is disabled");
  // The last verdict may be from before a quarantine.
  if (exclusion_of(config, host.host) == host_exclusion::none)
    CUSTOS_CHECK(check_verdict(host.last, token, now));
  const host_observation seen{host.ak_name,      host.reset_count,   host.first_seen_in_boot,
                              host.failed_since, host.restart_count, false,
                              host.rollbacks};
  CUSTOS_CHECK(check_standing(token, config, trust, seen));
  return check_certificate_denials(token, trust);
}

result<std::optional<access_refusal>>
judge_host_access(const host_record& record, const std::string& provider,
                  const config_snapshot& config, const attestation::trust_index& trust,
                  std::int64_t now, const attestation::tpm_finding* tpm) {
  const auto earlier = before_other_tpm(record);
  const auto& host = earlier ? *earlier : record;
  const auto found = config.key_providers.find(provider);
  if (found == config.key_providers.end())
    return no_such_object("provider", "there is no key provider of that name");
  const auto token = last_token(host, config, tpm);
  if (const auto good = check_token_of(host, token, config, trust, now); !good)
    return std::optional(refused_for(good.failure()));
  const auto& rule = found->second.access;
  const auto unmet = unmet_by(rule, config, token);
  return unmet ? std::optional(refused_by(rule, *unmet)) : std::nullopt;
}

} // namespace custos::keyprovider
