#pragma once
// The settings of the Attestation Service. Documents, the options of `custos trust settings` and
// the table in appraisal.md follow from this one list; defaults are in messages/config.hpp.

#include "messages/configuration/config_rules.hpp"

#include <algorithm>

namespace custos::cluster::codec {

inline constexpr words<certificate_dates, 3> date_rules{
    {{"enforced", certificate_dates::enforced},
     {"ek_may_expire", certificate_dates::ek_may_expire},
     {"any_may_expire", certificate_dates::any_may_expire}}};
inline constexpr words<ear_spelling, 4> ear_spellings{{{"dotted", ear_spelling::dotted},
                                                       {"underscored", ear_spelling::underscored},
                                                       {"both", ear_spelling::both},
                                                       {"veraison", ear_spelling::veraison}}};

/// Checks that can be judged without being enforced. Their order says nothing, so they are sorted.
struct audited_checks {
  static constexpr std::string_view all[] = {"clock", "secure-boot", "ima-log"};
  static constexpr std::string_view expected = R"("clock", "secure-boot" or "ima-log", each once)";

  static bool valid(std::string_view name) {
    return std::find(std::begin(all), std::end(all), name) != std::end(all);
  }
  static result<void> read(json::object& o, std::string_view name, std::vector<std::string>& out) {
    CUSTOS_CHECK(texts<text>{8, {}, expected, {32, valid, expected}}.read(o, name, out));
    std::sort(out.begin(), out.end());
    return {};
  }
  static bj::value write(const std::vector<std::string>& x) { return texts<text>{}.write(x); }
};

void members(auto& v, like<attestation_settings> auto& s) {
  constexpr std::int64_t kib = 1024, mib = 1024 * kib, hour_s = 3600, day_s = 24 * hour_s;
  constexpr flag yes_or_no;
  v.always("require_endorsement_keys", s.require_endorsement_keys, yes_or_no,
           "trust only listed endorsement keys");
  v.always("require_certificate_validation", s.require_certificate_validation, yes_or_no,
           "an endorsement key needs a certificate chain to a trusted authority; with "
           "require_endorsement_keys it also has to be listed");
  v.always("allow_sha1", s.allow_sha1, yes_or_no,
           "accept SHA-1 banks and logs, and attestation keys that sign with SHA-1");
  v.always("challenge_life_s", s.challenge_life_s, range{5, hour_s},
           "lifetime of a challenge in seconds");
  v.always("token_life_s", s.token_life_s, range{60, 7 * day_s},
           "lifetime of an attestation token in seconds");
  v.always("ak_certificate_life_s", s.ak_certificate_life_s, range{hour_s, 366 * day_s},
           "lifetime of an attestation key's certificate in seconds");
  v.always("evidence_bytes_max", s.evidence_bytes_max, range{64 * kib, 16 * mib},
           "maximum size of the evidence, including its logs");
  v.always("event_log_bytes_max", s.event_log_bytes_max, range{16 * kib, 16 * mib},
           "maximum size of the boot log; at most evidence_bytes_max");
  v.always("events_max", s.events_max, range{16, 65536}, "maximum number of events in a boot log");
  v("ek_certificate_dates", s.ek_certificate_dates, date_rules,
    "ek_may_expire: accept an expired certificate of an endorsement key; any_may_expire: also "
    "expired certificates of its issuers. A certificate that is not valid yet is always refused");
  v("require_crls", s.require_crls, yes_or_no,
    "every issuer in the chain of an endorsement key needs a current CRL");
  v("allow_sha1_certificates", s.allow_sha1_certificates, yes_or_no,
    "accept certificates and CRLs signed with SHA-1; some makers' authorities date from before "
    "2016");
  v("require_safe_clock", s.require_safe_clock, yes_or_no,
    "the TPM must report that its clock has never gone back");
  v("ima_log_bytes_max", s.ima_log_bytes_max, range{16 * kib, 16 * mib},
    "maximum size of the IMA log");
  v("reporting_token_life_s", s.reporting_token_life_s, range{60, 7 * day_s},
    "lifetime of a reporting token in seconds");
  v("evidence_hosts_max", s.evidence_hosts_max, range{0, 262144},
    "number of hosts whose last evidence a node keeps");
  v("ear_claims", s.ear_claims, ear_spellings,
    "spelling of EAR claims in tokens; veraison: for verifiers that expect that profile");
  v("audit_only", s.audit_only, audited_checks{},
    "checks that are reported, but do not refuse a host");
  v("services_enabled", s.services_enabled, yes_or_no,
    "false: the cluster attests no hosts and releases no keys");
  v("allow_unextended_banks", s.allow_unextended_banks, yes_or_no,
    "accept quoted banks for which the firmware's log has no digests");
  v("open_enrolment", s.open_enrolment, yes_or_no,
    "true: any machine with a trusted TPM can enrol; false: only hosts that joined with a token or "
    "that an administrator added");
  // It has no effect and so no description, but stored settings must keep their fingerprint.
  v("strict_changes", s.strict_changes, newer{yes_or_no}, "");
  v.check(s.event_log_bytes_max <= s.evidence_bytes_max, "/event_log_bytes_max",
          "at most evidence_bytes_max: the log is part of the evidence");
}

} // namespace custos::cluster::codec
