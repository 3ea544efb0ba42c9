#include "actors/attestation/boot/image_match.hpp"

#include "actors/attestation/boot/database_updates.hpp"
#include "actors/attestation/boot/firmware.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/boot/separators.hpp"
#include "actors/attestation/boot/withdrawn_parts.hpp"
#include "actors/attestation/rule/rule_match.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/os_log.hpp"
#include "adapters/ima/ima.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"
#include "messages/protocol/attestation/image_parts.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

/// A text for a sentence that holds two of them, from where it begins to differ from the other:
/// GRUB measures whole menus, and command lines differ in their last word.
std::string told(std::string_view text, std::string_view other) {
  constexpr std::size_t shown_chars_max = 80;
  constexpr std::size_t before_difference_chars = 24;
  const auto same = static_cast<std::size_t>(
      std::mismatch(text.begin(), text.end(), other.begin(), other.end()).first - text.begin());
  const auto from =
      text == other || text.size() <= shown_chars_max || same < before_difference_chars
          ? 0
          : same - before_difference_chars;
  const auto part = text.substr(from, shown_chars_max);
  return (from == 0 ? "'" : "'...") + std::string(part) +
         (from + part.size() == text.size() ? "'" : "...'");
}

std::string event_text(std::uint32_t type, byte_view digest, std::string_view hint,
                       std::string_view other) {
  return eventlog::type_text(type) + " " + told(hint, other) + " with digest " +
         crypto::hex(digest);
}

bool same(const eventlog::event& found, byte_view digest, const image_event& expected) {
  // The type is not measured: it may not decide alone, but a log that renames an event lies.
  return found.type == expected.type && std::ranges::equal(digest, expected.digest);
}

/// Goes through the measured events of one PCR.
class pcr_matcher {
public:
  pcr_matcher(const base_image& image, const pcr_policy& policy, const eventlog::parsed_log& log,
              std::size_t bank)
      : image_(image), policy_(policy), log_(log), bank_(bank) {}

  [[nodiscard]] bool accepts() const {
    std::size_t matched = 0;
    return first_unexpected(matched) == nullptr && is_complete(matched);
  }

  std::optional<error> match(std::size_t& matched) const {
    std::size_t next = 0;
    const auto* const e = first_unexpected(next);
    matched += next;
    if (e != nullptr) {
      const auto digest = log_.digest(*e, bank_);
      if (policy_.form != pcr_form::ordered)
        return refuse(*e, digest, "one of its events");
      return next == policy_.events.size() ? refuse(*e, digest, "no further event")
                                           : refuse(*e, digest, next);
    }
    if (is_complete(next))
      return std::nullopt;
    const auto& missing = policy_.events[next];
    return check_error("base-image", policy_.pcr, std::nullopt,
                       where() + " expects " +
                           event_text(missing.type, missing.digest, missing.hint, {}) +
                           ", but the log ends before it");
  }

private:
  /// Returns the first event that the policy does not expect, or null. Counts the events before it.
  const eventlog::event* first_unexpected(std::size_t& matched) const {
    for (const auto& e : log_.events) {
      if (!eventlog::is_judged(e, policy_.pcr))
        continue;
      const auto is_it = [&, digest = log_.digest(e, bank_)](const image_event& x) {
        return same(e, digest, x);
      };
      if (policy_.form == pcr_form::ordered
              ? matched == policy_.events.size() || !is_it(policy_.events[matched])
              : std::ranges::none_of(policy_.events, is_it))
        return &e;
      ++matched;
    }
    return nullptr;
  }
  [[nodiscard]] bool is_complete(std::size_t matched) const {
    return policy_.form != pcr_form::ordered || matched == policy_.events.size();
  }
  [[nodiscard]] std::string where() const {
    return "base image " + image_.name + " " + image_.version + ", PCR " +
           std::to_string(policy_.pcr) + ":";
  }
  [[nodiscard]] error refuse(const eventlog::event& e, byte_view digest,
                             const std::string& expected) const {
    return check_error("base-image", policy_.pcr, e.index,
                       where() + " expected " + expected + ", found " +
                           event_text(e.type, digest, eventlog::describe(e), {}));
  }
  [[nodiscard]] error refuse(const eventlog::event& e, byte_view digest, std::size_t next) const {
    const auto& expected = policy_.events[next];
    const auto found = eventlog::describe(e);
    return check_error("base-image", policy_.pcr, e.index,
                       where() + " expected " +
                           event_text(expected.type, expected.digest, expected.hint, found) +
                           ", found " + event_text(e.type, digest, found, expected.hint) +
                           (found == expected.hint ? visible_difference(e, next) : std::string()));
  }

  /// Where both events look the same, the next that a person can tell apart: of a changed command
  /// line GRUB first shows the menu that holds it, cut off before the change.
  [[nodiscard]] std::string visible_difference(const eventlog::event& first,
                                               std::size_t next) const {
    for (auto i = first.index + 1; i < log_.events.size(); ++i) {
      const auto& e = log_.events[i];
      if (!eventlog::is_judged(e, policy_.pcr))
        continue;
      if (++next >= policy_.events.size())
        break;
      const auto& expected = policy_.events[next].hint;
      if (const auto found = eventlog::describe(e); found != expected)
        return "; then expected " + told(expected, found) + ", found " + told(found, expected);
    }
    return {};
  }

  const base_image& image_;
  const pcr_policy& policy_;
  const eventlog::parsed_log& log_;
  std::size_t bank_;
};

bool is_among(byte_view value, const std::vector<bytes>& values) {
  return std::ranges::any_of(values, [&](const bytes& v) { return std::ranges::equal(v, value); });
}

error replay_differs(std::uint32_t pcr, crypto::hash_alg bank) {
  return check_error("event-log-replay", pcr, std::nullopt,
                     "the event log does not lead to the quoted value of PCR " +
                         std::to_string(pcr) + " in bank " + std::string(crypto::to_string(bank)));
}

/// Check 13 for one PCR of the bank that decides: what the log claims is what the TPM signed. A PCR
/// with no events must have its reset value.
std::optional<error> check_replay(std::uint32_t pcr, const quoted_bank& quoted,
                                  const eventlog::replayed_bank& replayed) {
  if ((replayed.broken >> pcr & 1U) != 0)
    return check_error("event-log-replay", pcr, replayed.first_without,
                       "the event log lacks digests of bank " +
                           std::string(crypto::to_string(quoted.alg)) +
                           ", by which the image decides");
  const auto claimed = replayed.value(pcr);
  const auto value = quoted.values.at(pcr);
  if (std::ranges::equal(claimed, value))
    return std::nullopt;
  return replay_differs(pcr, quoted.alg);
}

/// Compares one boot with the policies of one image, after the log has been replayed.
class image_comparison {
public:
  image_comparison(const base_image& image, const quoted_bank& quoted,
                   const eventlog::parsed_log& log, std::size_t bank,
                   const eventlog::replayed_bank& replayed, host_additions& own)
      : image_(image), quoted_(quoted), log_(log), bank_(bank), replayed_(replayed), own_(own) {}

  /// The PCRs in `by_firmware` count as matching.
  std::optional<mismatch> compare(std::uint32_t by_firmware) {
    const auto by_rule = follows_rule();
    std::size_t matched = 0;
    std::optional<error> first;
    for (const auto& policy : image_.pcrs) {
      if (has(own_.pcrs, policy.pcr))
        continue;
      if (has(by_firmware, policy.pcr) || (by_rule && *by_rule && has(loader_pcrs, policy.pcr)) ||
          is_allowed_update(policy)) {
        matched += policy.events.size();
        continue;
      }
      // All PCRs are compared even after a difference: the image that shares most is the nearest.
      auto why = difference_in(policy, matched);
      if (why && !first)
        first = std::move(why);
    }
    if (!first && by_rule)
      return std::nullopt;
    // Sets alone would accept a boot that leaves out or repeats a measurement.
    if (!first) {
      const auto& why = by_rule.failure();
      return mismatch{
          check_error("base-image", why.pcr.value_or(files_pcr), why.event, why.message), matched};
    }
    if (!by_rule && first->pcr && has(loader_pcrs, *first->pcr))
      first->message = by_rule.failure().message + "; " + first->message;
    return mismatch{*std::move(first), matched};
  }

private:
  [[nodiscard]] pcr_matcher matcher_of(const pcr_policy& policy) const {
    return {image_, policy, log_, bank_};
  }

  std::optional<error> difference_in(const pcr_policy& policy, std::size_t& matched) const {
    if (is_by_events(policy))
      return matcher_of(policy).match(matched);
    if (policy.form != pcr_form::exact || is_among(quoted_.values[policy.pcr], policy.values))
      return std::nullopt;
    return check_error("base-image", policy.pcr, std::nullopt,
                       "base image " + image_.name + " " + image_.version + ": PCR " +
                           std::to_string(policy.pcr) + " has the value " +
                           crypto::hex(quoted_.values[policy.pcr]) +
                           ", which is none of the accepted ones");
  }

  [[nodiscard]] bool is_allowed_update(const pcr_policy& policy) const {
    return image_.allowed_updates && policy.pcr == secure_boot_pcr && is_by_events(policy) &&
           withdrawn_golden_part(image_, policy.pcr) == nullptr &&
           update_matcher(image_, log_, quoted_.alg)
               .follows(policy.events, policy.form == pcr_form::set);
  }

  /// Returns true if PCRs 4, 8 and 9 are accepted, and false if no rule applies to them. Fails with
  /// the reason if the rule refuses them.
  result<bool> follows_rule() {
    if (!image_.rule || (pcrs_by_events(image_) & ~own_.pcrs & loader_pcrs) != loader_pcrs)
      return false;
    if (std::ranges::all_of(image_.pcrs, [this](const pcr_policy& p) {
          return !has(loader_pcrs, p.pcr) ||
                 (p.form == pcr_form::ordered && matcher_of(p).accepts());
        }))
      return true;
    const auto events = bootloader::loader_events_of(log_, quoted_.alg);
    CUSTOS_TRY(const auto trace, bootloader::read_grub_trace(events));
    CUSTOS_TRY(own_.is_rule_needed,
               check_trace(trace, {*image_.rule, own_.rule, quoted_.alg, is_locked_down()}));
    return true;
  }

  /// The image's events in PCR 14 show that GRUB is started by shim.
  [[nodiscard]] bool is_locked_down() const {
    const auto* const of_shim = judged_policy(image_, shim_pcr);
    return of_shim != nullptr && !of_shim->events.empty() && !has(own_.pcrs, shim_pcr) &&
           has(quoted_.mask, secure_boot_pcr) &&
           !check_replay(secure_boot_pcr, quoted_, replayed_) &&
           digests_show_verification(log_, quoted_.alg);
  }

  const base_image& image_;
  const quoted_bank& quoted_;
  const eventlog::parsed_log& log_;
  std::size_t bank_;
  const eventlog::replayed_bank& replayed_;
  host_additions& own_;
};

error refusal_as_withdrawn(const base_image& image, std::uint32_t pcr, const std::string& what) {
  const auto& name = image_name(image);
  return caused_by(cause::firmware_withdrawn,
                   check_error("base-image", pcr, std::nullopt,
                               "the " + what + " was withdrawn from the image " + name +
                                   ". Update it, or approve it again with `custos image firmware " +
                                   name + " --from HOST`"),
                   {.image = name});
}

std::optional<mismatch> compare_with_policies(const base_image& image, const banked_boot& boot,
                                              std::size_t bank, host_additions& own) {
  const auto by_firmware = pcrs_accepted_by_firmware(image, boot, own.pcrs);
  const auto by_events =
      (pcrs_by_events(image) & ~own.pcrs & ~by_firmware) |
      (image.secure_boot || needs_log_of_secure_boot(image, boot) ? 1U << secure_boot_pcr : 0);
  for (const auto pcr : pcrs_in(by_events))
    if (auto why = check_replay(pcr, boot.quoted, boot.replayed))
      return mismatch{*std::move(why)};
  if (auto ended = check_separators(boot.log, boot.quoted.alg, by_events); !ended)
    return mismatch{std::move(ended).failure()};
  return image_comparison(image, boot.quoted, boot.log, bank, boot.replayed, own)
      .compare(by_firmware);
}

} // namespace

result<crypto::hash_alg> bank_of(const base_image& image) {
  return crypto::hash_alg_of(image.bank);
}

std::uint32_t pcrs_of(const base_image& image) {
  std::uint32_t mask = 0;
  for (const auto& p : image.pcrs)
    mask |= 1U << p.pcr;
  if (image.secure_boot)
    mask |= 1U << secure_boot_pcr;
  if (image.ima)
    mask |= 1U << ima::measured_pcr;
  return mask;
}

std::uint32_t pcrs_by_events(const base_image& image) {
  std::uint32_t mask = 0;
  for (const auto& p : image.pcrs)
    if (is_by_events(p))
      mask |= 1U << p.pcr;
  return image.secure_boot ? mask | 1U << secure_boot_pcr : mask;
}

std::vector<quoted_bank> quoted_banks(const tpm::attest& quote,
                                      const std::vector<pcr_value>& values) {
  std::vector<quoted_bank> out;
  for (const auto& s : quote.selection) {
    quoted_bank b;
    b.alg = s.bank;
    b.mask = s.mask;
    for (const auto& v : values)
      if (v.bank == static_cast<std::uint16_t>(s.bank) && v.pcr < eventlog::pcrs_max &&
          ((s.mask >> v.pcr) & 1U) != 0)
        b.values[v.pcr] = v.value;
    out.push_back(b);
  }
  return out;
}

std::vector<quoted_bank> banks_of(const std::vector<pcr_value>& values) {
  std::vector<quoted_bank> out;
  for (const auto& v : values) {
    const auto alg = static_cast<crypto::hash_alg>(v.bank);
    // The values can come in any order: agents send PCR 10 of each bank last.
    const auto known = std::ranges::find(out, alg, &quoted_bank::alg);
    auto& bank = known == out.end() ? out.emplace_back() : *known;
    bank.alg = alg;
    bank.mask |= 1U << v.pcr;
    bank.values.at(v.pcr) = v.value;
  }
  return out;
}

const quoted_bank* find_bank(std::span<const quoted_bank> banks, crypto::hash_alg alg) {
  const auto at = std::ranges::find_if(banks, [&](const quoted_bank& b) { return b.alg == alg; });
  return at == banks.end() ? nullptr : &*at;
}

std::vector<crypto::hash_alg> logged_banks(std::span<const quoted_bank> banks,
                                           const eventlog::parsed_log& log) {
  std::vector<crypto::hash_alg> out;
  for (const auto& b : banks)
    if (log.bank_index(b.alg))
      out.push_back(b.alg);
  return out;
}

result<void> check_extended(const quoted_bank& bank) {
  const bytes reset(crypto::digest_size(bank.alg), 0);
  const auto by_os_only = crypto::digest(
      bank.alg, {reset, crypto::digest(bank.alg, {as_bytes(eventlog::os_separator_word)})});
  for (const auto pcr : pcrs_in(bank.mask & firmware_pcrs)) {
    const auto v = bank.values[pcr];
    const bool trivial = std::ranges::all_of(v, [](auto o) { return o == 0; }) ||
                         std::ranges::all_of(v, [](auto o) { return o == 0xFF; }) ||
                         std::ranges::equal(v, by_os_only);
    if (trivial)
      return check_error("pcr-bank", pcr, std::nullopt,
                         "PCR " + std::to_string(pcr) + " of bank " +
                             std::string(crypto::to_string(bank.alg)) +
                             " was never extended by the firmware");
  }
  return {};
}

result<void> check_banks_agree(std::span<const quoted_bank> banks, const eventlog::parsed_log& log,
                               const eventlog::replayed& replayed, std::uint32_t pcrs) {
  if (!log.measures())
    return {};
  for (const auto& b : banks) {
    const auto* const claimed = log.has_events_of(b.alg) ? replayed.find(b.alg) : nullptr;
    if (claimed == nullptr || (claimed->broken & pcrs & b.mask) != 0)
      return check_error("pcr-bank", 0, claimed == nullptr ? std::nullopt : claimed->first_without,
                         "the bank " + std::string(crypto::to_string(b.alg)) +
                             " is quoted, but the event log has " +
                             (claimed == nullptr ? "nothing" : "not everything") + " of it");
    for (const auto pcr : pcrs_in(pcrs & b.mask & claimed->touched))
      if (!std::ranges::equal(claimed->value(pcr), b.values[pcr]))
        return replay_differs(pcr, b.alg);
  }
  return {};
}

std::optional<mismatch> match_image(const base_image& image, const quoted_bank& quoted,
                                    const eventlog::parsed_log& log,
                                    const eventlog::replayed_bank& replayed) {
  host_additions none;
  return match_image(image, quoted, log, replayed, none);
}

std::optional<mismatch> match_image(const base_image& image, const quoted_bank& quoted,
                                    const eventlog::parsed_log& log,
                                    const eventlog::replayed_bank& replayed, host_additions& own) {
  const auto bank = log.bank_index(quoted.alg);
  if (!bank || (log.measures() && !log.has_events_of(quoted.alg)))
    return mismatch{
        check_error("pcr-bank", 0, std::nullopt, "the event log has no bank " + image.bank)};
  const banked_boot boot{quoted, log, replayed};
  if (const auto* const firmware = withdrawn_firmware_of(image, boot))
    return mismatch{refusal_as_withdrawn(image, 0, "firmware " + firmware_name(*firmware)),
                    SIZE_MAX};
  auto out = compare_with_policies(image, boot, *bank, own);
  // Other models have the same lists, so only the rest shows whether this is the host's image.
  if (const auto* const part = withdrawn_part_of(image, boot))
    return mismatch{
        refusal_as_withdrawn(image, pcr_of(part->kind),
                             "part " + part->id + " (" + std::string(kind_name(part->kind)) + ")"),
        out ? out->matched_events : SIZE_MAX};
  return out;
}

} // namespace custos::attestation
