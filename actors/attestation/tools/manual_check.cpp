#include "actors/attestation/tools/manual_check.hpp"

#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/boot/separators.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

constexpr std::string_view pem_begin = "-----BEGIN ";
constexpr std::uint32_t ima_pcr = 10;

template <class T>
result<T> in_field(const char* field, result<T> r) {
  if (!r)
    r.failure().field = field;
  return r;
}

class manual_judge {
public:
  explicit manual_judge(const manual_evidence& e) : e_(e) {}

  result<std::vector<check_outcome>> run() {
    CUSTOS_TRY(const auto signature, in_field("signature", tpm::parse_signature(e_.signature)));
    CUSTOS_CHECK(read_ak(signature));
    auto quote = tpm::parse_quote(e_.quote); // 4, 5
    if (!quote) {
      if (quote.failure().check == checks::quote_malformed)
        return in_field("quote", result<std::vector<check_outcome>>(quote.failure()));
      tell(quote.failure());
      return std::move(told_);
    }
    passed("quote-magic");
    passed("quote-type");
    tell("quote-signature",
         tpm::verify_quote_signature(ak_, e_.quote, signature, e_.allow_sha1)); // 6
    if (!e_.nonce.empty() && crypto::equal(quote->extra_data, e_.nonce))        // 7
      passed("quote-binding");
    else
      failed("quote-binding",
             "the quote is over " +
                 (quote->extra_data.empty() ? "no nonce" : crypto::hex(quote->extra_data)));
    check_hashes(*quote);
    CUSTOS_CHECK(check_values(*quote, ak_.scheme->hash));
    return std::move(told_);
  }

private:
  void passed(std::string check) { told_.push_back({std::move(check), {}, {}, {}, {}}); }
  void skipped(std::string check, std::string why) {
    told_.push_back({std::move(check), check_verdict::skipped, std::move(why), {}, {}});
  }
  void failed(std::string check, std::string why, std::optional<std::uint32_t> pcr = {}) {
    told_.push_back({std::move(check), check_verdict::failed, std::move(why), pcr, {}});
  }
  void tell(const error& e) {
    told_.push_back({e.check, check_verdict::failed, e.message, e.pcr, e.event});
  }
  void tell(const char* check, const result<void>& r) {
    if (r)
      passed(check);
    else
      tell(r.failure());
  }

  result<void> read_ak(const tpm::signature& signature) {
    if (as_text(e_.ak).starts_with(pem_begin)) {
      CUSTOS_TRY(ak_.key, in_field("ak", crypto::public_key_from_pem(e_.ak)));
      ak_.type =
          ak_.key.type() == crypto::key_type::rsa ? tpm::object_type::rsa : tpm::object_type::ecc;
      ak_.scheme = tpm::signing_scheme{signature.alg, signature.hash};
      skipped("attestation-key", "a PEM key does not say its attributes and scheme");
      return {};
    }
    CUSTOS_TRY(ak_, in_field("ak", tpm::parse_public(e_.ak)));
    tell("attestation-key", tpm::check_attestation_key(ak_, e_.allow_sha1));
    if (!ak_.scheme) // told already; the signature's own scheme lets the other checks be made
      ak_.scheme = tpm::signing_scheme{signature.alg, signature.hash};
    return {};
  }

  /// SHA-1 decides only where it is allowed. The log must still lead to it if it is quoted.
  [[nodiscard]] bool decides(crypto::hash_alg bank) const {
    return bank != crypto::hash_alg::sha1 || e_.allow_sha1;
  }

  void check_hashes(const tpm::attest& quote) {
    if (quote.selection.empty())
      failed("pcr-selection", "the quote covers no PCR");
    else if (std::ranges::none_of(quote.selection,
                                  [this](const auto& s) { return decides(s.bank); }))
      failed("pcr-selection", "the quote is over the SHA-1 bank alone, which is not allowed");
  }

  /// Checks 10, 12, 9, 13 and 14.
  result<void> check_values(const tpm::attest& quote, crypto::hash_alg hash) {
    if (e_.pcrs) {
      for (const auto& v : *e_.pcrs)
        if (is_selected(quote, v))
          values_.push_back(v);
      if (!check_digest(quote, hash, "pcr-digest", "the PCR values are not those quoted")) {
        skipped("event-log-replay", "the PCR values are not those of the selection");
        return {};
      }
    } else {
      skipped("pcr-digest", "no PCR values were given");
    }
    if (!e_.event_log) {
      skipped("event-log-replay", "no event log was given");
      return {};
    }
    const auto banks = e_.pcrs ? quoted_banks(quote, values_) : std::vector<quoted_bank>();
    CUSTOS_TRY(const auto measured,
               in_field("event log", measured_boot::read(*e_.event_log, e_.os_log, banks)));
    if (!measured.log().crypto_agile && !e_.allow_sha1)
      failed("event-log-malformed", "the event log has the old SHA-1 form, which is not allowed");
    else
      passed("event-log-malformed");
    check_log(quote, hash, measured);
    return {};
  }

  static bool is_selected(const tpm::attest& quote, const pcr_value& v) {
    return v.pcr < tpm::pcrs_max && std::ranges::any_of(quote.selection, [&](const auto& s) {
             return static_cast<std::uint16_t>(s.bank) == v.bank && has(s.mask, v.pcr);
           });
  }

  /// False: the values are not one for each PCR selected, so nothing more can be said of them.
  bool check_digest(const tpm::attest& quote, crypto::hash_alg hash, const char* check,
                    const char* why) {
    const auto digest = tpm::pcr_composite_digest(hash, quote.selection, values_);
    if (!digest) {
      tell(digest.failure());
      return false;
    }
    if (crypto::equal(*digest, quote.pcr_digest))
      passed(check);
    else
      failed(check, why);
    return true;
  }

  void check_log(const tpm::attest& quote, crypto::hash_alg hash, const measured_boot& measured) {
    const auto& log = measured.log();
    if (!e_.pcrs && !replay_is_quoted(quote, hash, measured.replayed()))
      return;
    auto banks = quoted_banks(quote, values_);
    if (e_.pcrs)
      compare(banks, log, measured.replayed());
    check_banks(banks, log);
    for (const auto& b : banks)
      if (auto ended = check_separators(log, b.alg, b.mask); !ended && log.has_events_of(b.alg))
        return tell(ended.failure());
    passed("separator");
    for (const auto& note : measured.notes())
      skipped(note.check, note.message);
    if (std::ranges::none_of(measured.notes(),
                             [](const auto& note) { return note.check == checks::event_data; }))
      passed("event-data");
  }

  /// What the log leads to against the values that were shown. A PCR that images do not judge by
  /// default is often extended after the boot: that no log explains it is told, and refuses
  /// nothing.
  void compare(const std::vector<quoted_bank>& banks, const eventlog::parsed_log& log,
               const eventlog::replayed& replayed) {
    std::uint32_t unexplained = 0;
    for (const auto& b : banks) {
      const auto* const claimed = replayed.find(b.alg);
      if (claimed == nullptr || !log.has_events_of(b.alg))
        continue;
      for (const auto pcr : pcrs_in(b.mask)) {
        if (std::ranges::equal(claimed->value(pcr), b.values.at(pcr)))
          continue;
        if (has(default_pcrs, pcr))
          return failed("event-log-replay",
                        "the event log does not lead to the value of PCR " + std::to_string(pcr) +
                            " in bank " + std::string(crypto::to_string(b.alg)),
                        pcr);
        unexplained |= 1U << pcr;
      }
    }
    passed("event-log-replay");
    for (const auto pcr : pcrs_in(unexplained))
      told_.push_back({pcr == ima_pcr ? "ima-log" : "event-log-replay",
                       check_verdict::skipped,
                       "PCR " + std::to_string(pcr) +
                           " was extended after boot; no boot log explains its value",
                       pcr,
                       {}});
  }

  /// The same where only the log was given: its values are the quoted ones, or they are not.
  bool replay_is_quoted(const tpm::attest& quote, crypto::hash_alg hash,
                        const eventlog::replayed& replayed) {
    for (const auto& s : quote.selection) {
      const auto* const bank = replayed.find(s.bank);
      if (bank == nullptr) {
        failed("pcr-bank", "the event log has no bank " + std::string(crypto::to_string(s.bank)));
        return false;
      }
      for (const auto pcr : pcrs_in(s.mask))
        values_.push_back({static_cast<std::uint16_t>(s.bank), pcr, to_bytes(bank->value(pcr))});
    }
    return check_digest(quote, hash, "event-log-replay",
                        "the event log does not lead to the quoted values");
  }

  /// Check 9, and that banks which do not decide tell the same story.
  void check_banks(std::vector<quoted_bank>& banks, const eventlog::parsed_log& log) {
    for (const auto& b : banks) {
      if (log.measures() && !log.has_events_of(b.alg)) {
        const auto what = "the bank " + std::string(crypto::to_string(b.alg)) +
                          " is quoted, but the event log has nothing of it";
        if (!e_.allow_unextended_banks)
          return failed("pcr-bank", what);
        skipped("pcr-bank", what);
        continue;
      }
      if (auto extended = check_extended(b); !extended)
        return tell(extended.failure());
    }
    passed("pcr-bank");
  }

  const manual_evidence& e_;
  tpm::public_area ak_;
  std::vector<pcr_value> values_; ///< of the selection: shown, or what the log leads to
  std::vector<check_outcome> told_;
};

} // namespace

std::string_view to_string(check_verdict v) {
  constexpr std::array names{"passed", "failed", "skipped"};
  return names.at(static_cast<std::size_t>(v));
}

result<std::vector<check_outcome>> check_manually(const manual_evidence& e) {
  return manual_judge(e).run();
}

} // namespace custos::attestation
