// custos eventlog, evidence, ek: what a verifier looks at, by hand and offline.

#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/tools/manual_check.hpp"
#include "actors/attestation/tpms/ek_trust.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "cli/inputs.hpp"
#include "cli/session.hpp"
#include "cli/trust/trust_files.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;
using attestation::check_outcome;
using attestation::check_verdict;

namespace {

// ---- event logs

struct log_arguments {
  std::string file;
  std::string os_log;
};

/// Files, and what looks into them.
struct logs {
  bytes event_log;
  bytes os_log;
  std::optional<attestation::measured_boot> measured;
};

result<logs> read_logs(const log_arguments& a) {
  logs out;
  CUSTOS_TRY(out.event_log, read_octets(a.file, log_bytes_max));
  if (out.event_log.empty())
    return field_error(errc::malformed, a.file, "the file is empty");
  if (!a.os_log.empty()) {
    CUSTOS_TRY(out.os_log, read_octets(a.os_log, eventlog::os_log_bytes_max));
    // Left out with a note where hosts send it; here somebody asks for it.
    if (auto records = eventlog::parse_os_log(out.os_log); !records)
      return in_file(a.os_log, std::move(records).failure());
  }
  auto measured = attestation::measured_boot::read(out.event_log, out.os_log, {});
  if (!measured)
    return in_file(a.file, std::move(measured).failure());
  out.measured = *std::move(measured);
  return out;
}

/// Whole banks as PCR values; the others by name, with the first event that has no digest of them.
result<bj::object> replay_log(session&, const log_arguments& a) {
  CUSTOS_TRY(const auto read, read_logs(a));
  const auto& log = read.measured->log();
  bj::object pcrs;
  bj::array incomplete;
  for (const auto& bank : read.measured->replayed().banks) {
    const auto name = crypto::to_string(bank.alg);
    if (!log.has_events_of(bank.alg)) {
      incomplete.emplace_back(bj::object{{"bank", name}, {"why", "no event has a digest of it"}});
      continue;
    }
    if (bank.first_without)
      incomplete.emplace_back(bj::object{{"bank", name},
                                         {"why", "not every event has a digest of it"},
                                         {"event", *bank.first_without}});
    auto& values = pcrs[name].emplace_object();
    for (std::uint32_t pcr = 0; pcr < eventlog::pcrs_max; ++pcr)
      if (((bank.touched & ~bank.broken) >> pcr & 1U) != 0)
        values[std::to_string(pcr)] = crypto::hex(bank.value(pcr));
  }
  bj::object out{{"pcrs", std::move(pcrs)}, {"events", log.events.size()}};
  if (!incomplete.empty())
    out["incomplete"] = std::move(incomplete);
  return out;
}

result<bj::array> show_events(session&, const log_arguments& a) {
  CUSTOS_TRY(const auto read, read_logs(a));
  const auto& log = read.measured->log();
  const auto banks = log.known_banks();
  bj::array events;
  for (const auto& e : log.events) {
    bj::object one{{"event", e.index},
                   {"pcr", e.pcr},
                   {"type", eventlog::type_text(e.type)},
                   {"hint", eventlog::describe(e)}};
    bool shown = false;
    for (const auto alg : banks)
      if (const auto digest = log.digest(e, alg); !digest.empty()) {
        one[crypto::to_string(alg)] = crypto::hex(digest);
        shown = shown || eventlog::shows_what_was_measured(log, e, alg);
      }
    if (!shown && e.type != eventlog::event_type::no_action)
      one["unverified"] = true;
    events.emplace_back(std::move(one));
  }
  return events;
}

// ---- verdicts

/// The verdict, and an error if it is not "accepted": the exit code is then 1.
result<void> give(session& s, const std::vector<check_outcome>& checks, bj::object facts) {
  const auto refused = std::find_if(checks.begin(), checks.end(), [](const auto& c) {
    return c.verdict == check_verdict::failed;
  });
  bj::array list;
  for (const auto& c : checks) {
    bj::object one{{"check", c.check}, {"verdict", to_string(c.verdict)}, {"reason", c.reason}};
    if (c.pcr)
      one["pcr"] = *c.pcr;
    if (c.event)
      one["event"] = *c.event;
    list.emplace_back(std::move(one));
  }
  facts["verdict"] = refused == checks.end() ? "accepted" : "refused";
  facts["checks"] = std::move(list);
  s.show(facts);
  if (refused == checks.end())
    return {};
  error e = make_error(errc::attestation_failed, refused->reason);
  e.check = refused->check;
  e.pcr = refused->pcr;
  e.event = refused->event;
  return e;
}

// ---- evidence

struct evidence_arguments {
  std::string ak, attest, signature, nonce, pcrs, event_log, os_log;
  bool allow_sha1 = false;
  bool allow_unextended_banks = false;
};

result<void> verify_evidence(session& s, const evidence_arguments& a) {
  attestation::manual_evidence e;
  CUSTOS_TRY(const auto ak, read_text(a.ak, small_file_bytes_max)); // perhaps PEM
  e.ak = to_bytes(ak);
  CUSTOS_TRY(e.quote, read_octets(a.attest, small_file_bytes_max));
  CUSTOS_TRY(e.signature, read_octets(a.signature, small_file_bytes_max));
  auto nonce = crypto::from_hex(a.nonce);
  if (!nonce || nonce->empty())
    return field_error(errc::invalid_argument, "--nonce", "expected hex digits, two an octet");
  e.nonce = *std::move(nonce);
  if (!a.pcrs.empty()) {
    CUSTOS_TRY(e.pcrs, read_pcr_values(a.pcrs));
  }
  if (!a.event_log.empty()) {
    CUSTOS_TRY(e.event_log, read_octets(a.event_log, log_bytes_max));
  }
  if (!a.os_log.empty()) {
    CUSTOS_TRY(e.os_log, read_octets(a.os_log, eventlog::os_log_bytes_max));
  }
  e.allow_sha1 = a.allow_sha1;
  e.allow_unextended_banks = a.allow_unextended_banks;
  auto checks = attestation::check_manually(e);
  if (!checks) {
    const auto& field = checks.failure().field;
    return in_file(field == "ak"          ? a.ak
                   : field == "signature" ? a.signature
                   : field == "quote"     ? a.attest
                                          : a.event_log,
                   checks.failure());
  }
  return give(s, *checks, {});
}

// ---- endorsement keys

struct ek_arguments {
  std::string certificate, ca;
  std::vector<std::string> crls;
  bool partial_chain = false;
  bool relaxed = false;
  bool allow_expired = false;
  bool allow_sha1 = false;
  bool require_crls = false;
};

/// The configuration that the options describe, for the verifier's own judgement. An intermediate
/// that must not anchor serves to build paths.
config_snapshot configuration_of(const ek_arguments& a, const certificate_folder& trusted,
                                 const std::vector<crypto::certificate_revocation_list>& crls,
                                 std::vector<crypto::certificate>& intermediates) {
  tpm_ca ca;
  for (const auto& [file, c] : trusted.certificates)
    if (a.partial_chain || c.subject() == c.issuer())
      ca.certificates.push_back(c.der());
    else
      intermediates.push_back(c);
  for (const auto& c : crls)
    ca.crls.push_back(c.der());
  ca.profile = a.relaxed ? ek_profile::relaxed : ek_profile::tcg;
  config_snapshot out;
  out.tpm_cas.set("trusted", std::make_shared<const tpm_ca>(std::move(ca)));
  out.settings.require_crls = a.require_crls;
  out.settings.allow_sha1_certificates = a.allow_sha1;
  if (a.allow_expired)
    out.settings.ek_certificate_dates = certificate_dates::any_may_expire;
  return out;
}

check_outcome outcome_of(const char* check, const std::optional<error>& failed) {
  check_outcome out;
  out.check = check;
  if (failed) {
    out.verdict = check_verdict::failed;
    out.reason = failed->message;
  }
  return out;
}

result<void> verify_ek(session& s, const ek_arguments& a) {
  CUSTOS_TRY(const auto own, read_certificates(a.certificate));
  CUSTOS_TRY(const auto trusted, read_certificate_folder(a.ca));
  CUSTOS_TRY(const auto crls, read_crls(a.crls));
  const auto& leaf = own.front();
  std::vector<crypto::certificate> intermediates(own.begin() + 1, own.end());
  const attestation::trust_index trust(configuration_of(a, trusted, crls, intermediates));
  const auto now = runtime::system_clock_source()();
  const auto judged = attestation::judge_ek_certificate(leaf, intermediates, trust, now);
  bj::object facts{{"subject", leaf.subject()},
                   {"issuer", leaf.issuer()},
                   {"spki_sha256", crypto::hex(crypto::sha256(leaf.public_key().spki_der()))},
                   {"serial", judged.facts.serial}};
  if (!judged.facts.manufacturer.empty())
    facts["manufacturer"] = judged.facts.manufacturer;
  if (!judged.facts.model.empty())
    facts["model"] = judged.facts.model;
  if (!judged.facts.version.empty())
    facts["version"] = judged.facts.version;
  if (!trusted.left_out.empty()) {
    auto& files = facts["left_out"].emplace_array();
    for (const auto& [file, reason] : trusted.left_out)
      files.push_back(bj::object{{"file", file}, {"reason", reason}});
  }
  std::vector<check_outcome> checks{
      outcome_of("ek-profile", judged.profile), outcome_of("ek-chain", judged.chain),
      outcome_of("ek-revocation", judged.revocation), outcome_of("ek-strength", judged.strength)};
  if (judged.chain || (crls.empty() && !a.require_crls)) {
    checks[2].verdict = check_verdict::skipped;
    checks[2].reason = judged.chain ? "there is no path" : "no CRL was given";
  }
  return give(s, checks, std::move(facts));
}

void add_eventlog_group(command_set& commands) {
  auto* const group = commands.group("eventlog", "Boot event logs, offline");
  for (const auto& [c, a] :
       {commands.command(group, "replay",
                         "Show the PCR values that result from a log, in every bank", replay_log),
        commands.command(
            group, "show",
            "Show the events of a log; data that the digest does not cover is marked as unverified",
            show_events)}) {
    add_file(c, "file", a.file, "Binary boot log (TCG PC Client Platform Firmware Profile)")
        ->required();
    add_file(c, "--os-log", a.os_log,
             "Log of systemd's measurements for the same boot, /run/log/systemd/tpm2-measure.log");
  }
}

void add_evidence_group(command_set& commands) {
  auto* const group = commands.group("evidence", "Evidence of a TPM, offline");
  const auto [c, a] = commands.command(
      group, "verify", "Check a quote, and the PCR values and boot log that belong to it",
      verify_evidence);
  add_file(c, "--ak", a.ak, "Attestation key: TPMT_PUBLIC, TPM2B_PUBLIC or PEM")->required();
  add_file(c, "--attest", a.attest, "The quote, TPMS_ATTEST")->required();
  add_file(c, "--signature", a.signature, "Its signature, TPMT_SIGNATURE")->required();
  c->add_option("--nonce", a.nonce, "Nonce that the quote must contain, in hex")->required();
  add_file(c, "--pcrs", a.pcrs, "PCR values: {\"sha256\": {\"0\": \"<hex>\"}}");
  add_file(c, "--eventlog", a.event_log, "Binary boot log");
  add_file(c, "--os-log", a.os_log,
           "Log of systemd's measurements for the same boot, /run/log/systemd/tpm2-measure.log");
  c->add_flag("--allow-sha1", a.allow_sha1, "Accept SHA-1 signatures, banks and logs");
  c->add_flag("--allow-unextended-banks", a.allow_unextended_banks,
              "Skip banks that the firmware's log has no digests for");
}

void add_ek_group(command_set& commands) {
  auto* const group = commands.group("ek", "Endorsement keys, offline");
  const auto [c, a] =
      commands.command(group, "verify", "Check an endorsement key certificate", verify_ek);
  add_file(c, "--cert", a.certificate,
           "The certificate, with or without intermediates: PEM, DER, or as read from the TPM's NV "
           "memory")
      ->required();
  add_folder(c, "--ca", a.ca, "Folder of trusted CA certificates, including its subfolders")
      ->required();
  c->add_flag("--partial-chain", a.partial_chain, "Also accept an intermediate CA as trust anchor");
  add_file(c, "--crl", a.crls, "CRL, PEM or DER; may be repeated");
  c->add_flag("--require-crls", a.require_crls, "Require a valid CRL from every issuer");
  c->add_flag("--relaxed", a.relaxed,
              "Accept certificates without the TPM's name or the usage for endorsement keys");
  c->add_flag("--allow-expired", a.allow_expired, "Accept expired certificates");
  c->add_flag("--allow-sha1", a.allow_sha1, "Accept certificates signed with SHA-1");
}

} // namespace

void add_evidence_commands(command_set& commands) {
  add_eventlog_group(commands);
  add_evidence_group(commands);
  add_ek_group(commands);
}

} // namespace custos::cli
