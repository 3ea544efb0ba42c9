#include "actors/attestation/hosts/reappraisal.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/explain/image_explain.hpp"
#include "actors/attestation/hosts/firmware_offer.hpp"
#include "messages/boot_ids.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/ak_certificate.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"
#include "messages/protocol/attestation/proven_claims.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::attestation {

namespace bj = boost::json;

namespace {

result<void> check_host(const kept_evidence& e, const ak_identity& who,
                        const config_snapshot& config) {
  if (exclusion_of(config, e.host) != host_exclusion::none)
    return check_error("host-quarantined", "", "the host is quarantined");
  const auto bound = config.hosts.find(e.host);
  if (bound == config.hosts.end())
    return {};

  if (!crypto::equal(bound->second.ek_spki_sha256, crypto::sha256(who.ek_spki)))
    return check_error("host-binding", "", "the host id is bound to another endorsement key");
  return {};
}

protocol::reappraisal outcome_of(const result<boot_judgement>& r) {
  protocol::reappraisal out;
  out.accepted = r.ok();
  if (r) {
    out.image = r->image->name;
    out.image_version = r->image->version;
    return out;
  }
  const auto& why = r.failure();
  out.check = reason_of(why);
  out.message = why.message;
  out.pcr = why.pcr;
  out.event = why.event;
  return out;
}

/// `accepted` is tried before the host's own approvals, unless it is null.
result<boot_judgement> judge_kept(const kept_evidence& e, const ak_identity& who,
                                  std::span<const quoted_bank> banks, const accepted_boot* accepted,
                                  const appraisal_context& context) {
  attested_boot boot;
  boot.banks = banks;
  boot.find_approvals(*context.config, e.host, crypto::sha256(who.ek_spki));
  boot.event_log = e.event_log;
  boot.os_log = e.os_log;
  boot.ima_log = e.ima_log;
  boot.ak_name = who.ak.name;
  boot.reset_count = e.reset_count;
  if (accepted != nullptr)
    boot.accepted = accepted;
  auto settings = context.config->settings;
  // A host that quotes PCR 10 has an IMA log, but nodes keep only one that is short and came whole.
  constexpr std::uint32_t ima_pcr = 10;
  if (e.ima_log.empty() && std::ranges::find(e.pcrs, ima_pcr, &pcr_value::pcr) != e.pcrs.end())
    settings.audit_only.emplace_back("ima-log");
  return judge_boot(boot, *context.policy, settings);
}

host_verdict refusal_for(const needed_approval& needed) {
  host_verdict out;
  out.change = needed.boot.change;
  out.change_facts = needed.facts;
  out.granted_again = needed.granted_again;
  out.image_name = needed.image_name;
  out.boot = needed.measured;
  return out;
}

/// `judged` may have failed for the IMA log alone, which the host sends again after the approval.
host_verdict acceptance_with(const base_image& approved, const result<boot_judgement>& judged,
                             const boot_facts* boot) {
  const auto& image = judged ? *judged->image : approved;
  host_verdict out;
  out.accepted = true;
  out.image = image.name;
  out.image_version = image.version;
  out.image_name = image_name(image);
  out.secure_boot = judged ? judged->secure_boot : proven_secure_boot(boot);
  if (!judged && image.secure_boot)
    out.secure_boot = image.secure_boot->enabled;
  if (image.ima)
    out.ima_entries = 0;
  if (judged)
    out.findings = judged->findings;
  return out;
}

} // namespace

appraisal_context make_context(config_ptr config, crypto::certificate ak_ca, std::int64_t now,
                               std::vector<crypto::certificate> former_ak_cas) {
  appraisal_context out;
  out.policy = std::make_shared<const boot_policy>(*config);
  out.trust = std::make_shared<const trust_index>(*config);
  out.config = std::move(config);
  out.ak_ca = std::move(ak_ca);
  out.former_ak_cas = std::move(former_ak_cas);
  out.now = now;
  return out;
}

result<boot_judgement> reappraise(const kept_evidence& e, const appraisal_context& context) {
  CUSTOS_TRY(const auto who, read_ak_certificate(e.ak_certificate, context.ak_ca.public_key(),
                                                 context.former_ak_cas));
  CUSTOS_TRY(const auto ek_public, crypto::public_key_from_spki(who.ek_spki));
  const bool is_bound = is_bound_to(*context.config, e.host, crypto::sha256(who.ek_spki));
  CUSTOS_CHECK(check_ek_trust({ek_public, who.ek_chain, who.ak.name, is_bound}, *context.trust,
                              context.now));
  CUSTOS_CHECK(check_host(e, who, *context.config));
  const auto banks = banks_of(e.pcrs);
  CUSTOS_CHECK(context.policy->images().check_selection(banks));
  return judge_kept(e, who, banks, nullptr, context);
}

boost::json::object explain(const kept_evidence& e, const appraisal_context& context,
                            const last_accepted& last) {
  const auto judged = reappraise(e, context);
  bj::object out{{"host", e.host}, {"at", e.at}, {"now", protocol::encode(outcome_of(judged))}};
  bj::array images;
  const auto banks = banks_of(e.pcrs);
  // A log that does not parse explains nothing; the verdict says why.
  if (const auto measured = measured_boot::read(e.event_log, e.os_log, banks)) {
    const boot_evidence boot{banks, measured->log(), measured->replayed(), &measured->before_os()};
    for (const auto& image : context.policy->images().worth_explaining(boot))
      images.emplace_back(json_of(explain(*image, boot)));
    const auto who =
        read_ak_certificate(e.ak_certificate, context.ak_ca.public_key(), context.former_ak_cas);
    if (who)
      if (const auto offer =
              offer_firmware(judged, boot, context.policy->images(),
                             boots_of(*context.config, e.host, crypto::sha256(who->ek_spki)), last))
        out["firmware"] = protocol::encode(*offer);
  }
  out["images"] = std::move(images);
  return out;
}

result<refused_boot> boot_to_accept(const kept_evidence& e, const appraisal_context& context,
                                    const last_accepted& last) {
  const auto judged = reappraise(e, context);
  if (judged)
    return caused_by(
        cause::boot_already_accepted,
        make_error(errc::not_found, "the last boot of host " + e.host +
                                        " is accepted already, so there is nothing to approve"));
  const auto& why = judged.failure();
  const auto beyond_approval =
      make_error(errc::forbidden, "host " + e.host + " was refused by the check " + reason_of(why) +
                                      ", which no approval of its boot changes: " + why.message);
  if (!is_check_of_boot(why.check))
    return beyond_approval;
  const auto banks = banks_of(e.pcrs);
  CUSTOS_TRY(const auto measured, measured_boot::read(e.event_log, e.os_log, banks));
  const boot_evidence boot{banks, measured.log(), measured.replayed(), &measured.before_os()};
  CUSTOS_TRY(const auto who, read_ak_certificate(e.ak_certificate, context.ak_ca.public_key(),
                                                 context.former_ak_cas));
  const auto ek = crypto::sha256(who.ek_spki);
  auto needed = nearest_to_accept(context.policy->images(), boot,
                                  boots_of(*context.config, e.host, ek), last);
  if (!needed && why.pcr)
    return beyond_approval;
  if (!needed)
    return make_error(errc::forbidden,
                      "no base image is near enough to what host " + e.host +
                          " booted: import one for it, or run `custos host approve " + e.host +
                          " --as-image NAME`");
  auto* const nearest = &needed->boot;
  const auto then = judge_kept(e, who, banks, nearest, context);
  const bool has_no_ima_log = e.ima_log.empty(); // hosts do not send theirs whole each time
  if (!then && !(has_no_ima_log && then.failure().check == checks::ima_log))
    return make_error(errc::forbidden, "host " + e.host +
                                           " would still be refused if its boot was approved, by "
                                           "the check " +
                                           reason_of(then.failure()) + ": " +
                                           then.failure().message);
  nearest->since = context.now;
  if (context.config->version.number < cluster_version_identities)
    nearest->unmarked_initrds.clear();
  refused_boot out{to_bytes(byte_view(ek)), needed->boot, needed->whole_digest};
  out.refusal = refusal_for(*needed);
  out.acceptance = acceptance_with(*context.policy->images().enforced(nearest->image), then,
                                   needed->measured.get());
  return out;
}

boost::json::object simulated::document() const {
  return protocol::encode(
      protocol::simulated_host{host, at, outcome_of(before), outcome_of(after)});
}

simulated simulate(const kept_evidence& e, const appraisal_context& present,
                   const appraisal_context& changed) {
  return {e.host, e.at, reappraise(e, present), reappraise(e, changed)};
}

} // namespace custos::attestation
