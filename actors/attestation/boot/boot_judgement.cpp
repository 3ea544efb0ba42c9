#include "actors/attestation/boot/boot_judgement.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/approved_parts.hpp"
#include "actors/attestation/boot/boot_phase.hpp"
#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/explain/boot_facts.hpp"
#include "actors/attestation/ima/ima_trials.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"
#include "messages/protocol/attestation/image_parts.hpp"
#include "messages/protocol/attestation/pcrs.hpp"
#include "messages/protocol/attestation/proven_claims.hpp"
#include "messages/secure_boot_updates.hpp"

#include <algorithm>
#include <limits>

namespace custos::attestation {

namespace {

/// Check 9: every bank that the log has events of is quoted, and was extended by the firmware.
/// SHA-1 is quoted where a node asks for it; what it would tell, the others have to.
result<void> check_banks(const eventlog::parsed_log& log, std::span<const quoted_bank> banks) {
  for (const auto alg :
       {crypto::hash_alg::sha256, crypto::hash_alg::sha384, crypto::hash_alg::sha512})
    if (log.has_events_of(alg) && find_bank(banks, alg) == nullptr)
      return check_error("pcr-bank", "/quote",
                         "the bank " + std::string(crypto::to_string(alg)) +
                             " is active but not quoted");
  for (const auto& b : banks)
    CUSTOS_CHECK(about("/pcrs", check_extended(b)));
  return {};
}

/// If the image lists authorities, the certificates that it allows in db are among them.
secure_boot_demand demand_with_updates(const base_image& image) {
  auto out = image.secure_boot.value_or(secure_boot_demand());
  if (image.allowed_updates && !out.authorities.empty())
    for (const auto& der : image.allowed_updates->certificates)
      if (!is_withdrawn(image, part_kind::certificate, crypto::sha256(der)))
        out.authorities.push_back(to_bytes(byte_view(crypto::sha256(der))));
  return out;
}

/// What images demand beyond their events, of one boot. The facts of Secure Boot are read once.
class demands {
public:
  demands(const attested_boot& evidence, const boot_policy& policy,
          const attestation_settings& settings, const measured_boot& measured)
      : evidence_(evidence), policy_(policy), settings_(settings), measured_(measured),
        trials_(evidence.ima) {}

  /// Checks 16 and 17 for an image whose events match; what was found is found().
  result<void> check(const base_image& image) {
    found_ = {};
    has_tried_ima_ = has_tried_ima_ || image.ima;
    const auto alg = crypto::hash_alg_of(image.bank);
    if (image.secure_boot && alg)
      CUSTOS_CHECK(enforce("secure-boot", check_secure_boot_of(demand_with_updates(image), *alg)));
    if (image.ima)
      CUSTOS_CHECK(enforce("ima-log", check_ima_of(image)));
    return {};
  }
  [[nodiscard]] boot_judgement& found() { return found_; }
  [[nodiscard]] const ima_trials& trials() const { return trials_; }
  [[nodiscard]] bool has_tried_ima() const { return has_tried_ima_; }
  /// Returns whether the image's IMA policy cannot be judged, because it is newer than the log's
  /// first part.
  [[nodiscard]] bool is_undecided(const base_image& image) const {
    const auto* const index = policy_.ima_of(image);
    return index != nullptr && trials_.is_new(ima_policy_id(*index, settings_.allow_sha1));
  }

private:
  /// A check that is audited only leaves a finding instead of a refusal.
  result<void> enforce(const char* check, result<void> outcome) {
    if (outcome || std::ranges::find(settings_.audit_only, check) == settings_.audit_only.end())
      return outcome;
    found_.findings.push_back({outcome.failure().check, outcome.failure().message});
    return {};
  }

  /// Check 16. That PCR 7 is what the log leads to was checked with the image's events.
  result<void> check_secure_boot_of(const secure_boot_demand& demand, crypto::hash_alg bank) {
    if (!facts_ || facts_bank_ != bank) {
      facts_ = read_secure_boot(measured_.log(), bank);
      facts_bank_ = bank;
    }
    if (!*facts_)
      return about("/event_log", result<void>(facts_->failure()));
    found_.secure_boot = (*facts_)->enabled;
    for (const auto& [event, what] : (*facts_)->peculiar)
      found_.notes.push_back({"secure-boot", "event " + std::to_string(event) + ": " + what});
    return about("/event_log", check_secure_boot(demand, **facts_));
  }

  /// Check 17.
  result<void> check_ima_of(const base_image& image) {
    const auto* const index = policy_.ima_of(image);
    if (index == nullptr)
      return check_error("ima-log", "",
                         "the IMA policy of base image " + image.name +
                             " has a signer that cannot be used");
    if (evidence_.ima_log.empty() && evidence_.ima_first == 0)
      return check_error("ima-log", "/ima_log",
                         "base image " + image.name + " demands an IMA log, and none was sent");
    ima_input in;
    in.log = evidence_.ima_log;
    in.first = evidence_.ima_first;
    in.more = evidence_.ima_more;
    in.banks = evidence_.banks;
    in.boot = &measured_.before_os();
    in.ak_name = evidence_.ak_name;
    in.reset_count = evidence_.reset_count;
    in.allow_sha1 = settings_.allow_sha1;
    in.limits.log_bytes_max = settings_.ima_log_bytes_max;
    CUSTOS_TRY(found_.ima, about("/ima_log", trials_.check(*index, in)));
    for (auto& note : notes_of(found_.ima->state))
      found_.notes.push_back({"ima-log", std::move(note)});
    return {};
  }

  const attested_boot& evidence_;
  const boot_policy& policy_;
  const attestation_settings& settings_;
  const measured_boot& measured_;
  ima_trials trials_;
  bool has_tried_ima_ = false;
  boot_judgement found_;
  std::optional<result<secure_boot_facts>> facts_;
  crypto::hash_alg facts_bank_ = crypto::hash_alg::sha256;
};

/// The banks that count. One that the firmware's log knows nothing of can say anything: it is in
/// the way, unless the administrator knows of such machines.
std::vector<quoted_bank> banks_that_count(std::span<const quoted_bank> banks,
                                          const eventlog::parsed_log& log,
                                          const attestation_settings& settings,
                                          std::vector<audit_finding>& notes) {
  std::vector<quoted_bank> out;
  for (const auto& b : banks)
    if (settings.allow_unextended_banks && log.measures() && !log.has_events_of(b.alg))
      notes.push_back({"pcr-bank", "the firmware does not extend the bank " +
                                       std::string(crypto::to_string(b.alg)) +
                                       ", and nothing rests on it"});
    else
      out.push_back(b);
  return out;
}

/// SHA-1 decides only where it is allowed.
std::vector<quoted_bank> banks_that_decide(std::vector<quoted_bank> banks,
                                           const attestation_settings& settings) {
  if (!settings.allow_sha1)
    std::erase_if(banks, [](const auto& b) { return b.alg == crypto::hash_alg::sha1; });
  return banks;
}

/// Why no image matches a host whose kernel has no log of its firmware.
error without_log(error why) {
  why.message = "the host has no firmware boot log, so only an image that lists its PCRs by value "
                "can match: " +
                why.message;
  if (why.check == checks::event_log_replay)
    why.check = "event-log-malformed";
  return why;
}

/// Tries the host's approvals, then the images, and then combinations of the approvals.
combined_outcome find_image(const attested_boot& evidence, const boot_evidence& boot,
                            const boot_policy& policy, const demand_check& check) {
  image_outcome outcome;
  if (evidence.accepted != nullptr)
    outcome = image_behind(*evidence.accepted, boot, policy.images(), check);
  const auto* accepted = evidence.accepted;
  image_ptr refused_by;
  if (outcome.image == nullptr) {
    auto by_rule = match_host_rules(evidence.with_rule, boot, policy.images(), check);
    outcome = std::move(by_rule.outcome);
    accepted = by_rule.by;
    refused_by = std::move(by_rule.refused_by);
  }
  if (outcome.image == nullptr || outcome.why) {
    accepted = nullptr;
    // What is demanded of an accepted boot tells more than how it differs from other images.
    auto found = policy.images().find(boot, check);
    // The host's own rule explains a refusal only if it adds to the nearest image.
    if (!found.why || !outcome.why ||
        (refused_by && (found.image != refused_by || found.why->check != checks::base_image)))
      outcome = std::move(found);
  }
  if (outcome.why)
    if (auto combined = match_approved_parts(evidence.approvals, boot, policy.images(), check);
        combined.outcome.image)
      return combined;
  return {std::move(outcome), accepted == nullptr ? "" : accepted->id};
}

/// Returns the PCRs whose log must hold in every bank. One of the firmware's that does not replay
/// has passed by its value.
std::uint32_t logged_pcrs(const base_image& image, const std::optional<banked_boot>& boot) {
  auto out = pcrs_by_events(image);
  for (const auto pcr : pcrs_in(has_parts(image) ? fallback_pcrs : 0))
    if (boot && !boot->replays(pcr))
      out &= ~(1U << pcr);
  return out;
}

result<measured_boot> read_logs(const attested_boot& evidence,
                                const attestation_settings& settings) {
  eventlog::limits limits;
  limits.log_bytes_max = settings.event_log_bytes_max;
  limits.events_max = settings.events_max;
  return measured_boot::read(evidence.event_log, evidence.os_log, evidence.banks, limits);
}

} // namespace

void attested_boot::find_approvals(const config_snapshot& config, std::string_view host,
                                   byte_view ek_spki_sha256) {
  approvals = boots_of(config, host, ek_spki_sha256);
  if (approvals.empty())
    return;
  accepted = accepted_boot_of(config, host, ek_spki_sha256, banks);
  with_rule = boots_with_rule_of(config, host, ek_spki_sha256, banks);
}

result<boot_judgement> judge_boot(const attested_boot& evidence, const boot_policy& policy,
                                  const attestation_settings& settings) {
  CUSTOS_TRY(const auto measured, about("/event_log", read_logs(evidence, settings))); // 12
  const auto& log = measured.log();
  if (!log.crypto_agile && !settings.allow_sha1)
    return check_error("event-log-malformed", "/event_log",
                       "the event log has the old SHA-1 form, which is not allowed");
  auto notes = measured.notes();
  const auto banks = banks_that_count(evidence.banks, log, settings, notes);
  CUSTOS_CHECK(check_banks(log, banks)); // 9
  const auto deciding = banks_that_decide(banks, settings);
  const boot_evidence boot{deciding, log, measured.replayed(), &measured.before_os()};
  demands also(evidence, policy, settings, measured);
  const demand_check check = [&also](const base_image& image) { return also.check(image); };
  auto [outcome, approvals] = find_image(evidence, boot, policy, check); // 13 to 17
  if (outcome.why && outcome.why->check == checks::ima_log)
    outcome.why =
        about("/ima_log", result<void>(also.trials().best_refusal(*outcome.why))).failure();
  if (outcome.why)
    return about("/event_log",
                 result<boot_judgement>(log.measures() ? *std::move(outcome.why)
                                                       : without_log(*std::move(outcome.why))));
  const auto banked = in_bank_of(*outcome.image, boot);
  // 13 beyond the image's own bank.
  CUSTOS_CHECK(about("/event_log", check_banks_agree(banks, log, measured.replayed(),
                                                     logged_pcrs(*outcome.image, banked))));
  auto out = std::move(also.found());
  out.notes.insert(out.notes.begin(), notes.begin(), notes.end());
  out.image = std::move(outcome.image);
  out.accepted_boot = std::move(approvals);
  out.facts = facts_of_boot(boot, out.image.get());
  if (!out.secure_boot)
    out.secure_boot = proven_secure_boot(out.facts.get());
  if (banked && (judged_pcrs(*out.image) & firmware_code_pcrs) != 0)
    out.firmware = firmware_name(firmware_of(*out.image, *banked));
  if (const auto bank = crypto::hash_alg_of(out.image->bank))
    out.has_unmarked_initrd =
        has_initrd_among(out.image->unmarked_initrds, log, *bank) ||
        std::ranges::any_of(evidence.approvals, [&](const accepted_boot& one) {
          return has_initrd_among(one.unmarked_initrds, log, *bank);
        });
  const auto watched = policy.images().audit(boot, check);
  for (const auto& image : watched.matching)
    out.watched.push_back({image->name, true});
  for (const auto& image : watched.differing)
    if (!also.is_undecided(*image))
      out.watched.push_back({image->name, false});
  if (out.ima) { // A check that always fails visits every image that matches.
    static_cast<void>(
        find_image(evidence, boot, policy, [&also](const base_image& image) -> result<void> {
          CUSTOS_CHECK(also.check(image));
          return make_error(errc::cancelled, "");
        }));
    also.trials().record_in(out.ima->state);
  }
  out.has_tried_ima = also.has_tried_ima();
  return out;
}

refused_description change_of(const attested_boot& evidence, const boot_policy& policy,
                              const attestation_settings& settings) {
  const auto measured = read_logs(evidence, settings);
  if (!measured)
    return {};
  const boot_evidence boot{evidence.banks, measured->log(), measured->replayed(),
                           &measured->before_os()};
  auto nearest = nearest_to_accept(policy.images(), boot, evidence.approvals, evidence.last);
  if (!nearest)
    return {{}, facts_of_boot(boot, nullptr)};
  return {{std::move(nearest->boot.change), std::move(nearest->facts)},
          std::move(nearest->measured),
          std::move(nearest->image_name),
          std::move(nearest->granted_again)};
}

} // namespace custos::attestation
