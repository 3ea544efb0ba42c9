#include "actors/attestation/boot/image_match.hpp"

#include "actors/attestation/boot/pcrs.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/boot/separators.hpp"
#include "actors/protocol/evidence_error.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/os_log.hpp"
#include "adapters/ima/ima.hpp"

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

  std::optional<error> match(std::size_t& matched) const {
    std::size_t next = 0;
    for (const auto& e : log_.events) {
      if (!eventlog::is_judged(e, policy_.pcr))
        continue;
      const auto digest = log_.digest(e, bank_);
      if (policy_.form == pcr_form::ordered) {
        if (next == policy_.events.size())
          return refuse(e, digest, "no further event");
        if (!same(e, digest, policy_.events[next]))
          return refuse(e, digest, next);
        ++next;
      } else if (std::ranges::none_of(policy_.events,
                                      [&](const image_event& x) { return same(e, digest, x); })) {
        return refuse(e, digest, "one of its events");
      }
      ++matched;
    }
    if (policy_.form != pcr_form::ordered || next == policy_.events.size())
      return std::nullopt;
    const auto& missing = policy_.events[next];
    return check_error("base-image", policy_.pcr, std::nullopt,
                       where() + " expects " +
                           event_text(missing.type, missing.digest, missing.hint, {}) +
                           ", but the log ends before it");
  }

private:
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
    if (p.form == pcr_form::ordered || p.form == pcr_form::set)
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
  const auto bank = log.bank_index(quoted.alg);
  if (!bank || (log.measures() && !log.has_events_of(quoted.alg)))
    return mismatch{
        check_error("pcr-bank", 0, std::nullopt, "the event log has no bank " + image.bank)};
  const auto by_events = pcrs_by_events(image);
  for (const auto pcr : pcrs_in(by_events))
    if (auto why = check_replay(pcr, quoted, replayed))
      return mismatch{*std::move(why)};
  if (auto ended = check_separators(log, quoted.alg, by_events); !ended)
    return mismatch{std::move(ended).failure()};
  std::size_t matched = 0;
  std::optional<error> first;
  for (const auto& policy : image.pcrs) {
    std::optional<error> why;
    if (policy.form == pcr_form::exact && !is_among(quoted.values[policy.pcr], policy.values))
      why = check_error("base-image", policy.pcr, std::nullopt,
                        "base image " + image.name + " " + image.version + ": PCR " +
                            std::to_string(policy.pcr) + " has the value " +
                            crypto::hex(quoted.values[policy.pcr]) +
                            ", which is none of the accepted ones");
    else if (policy.form == pcr_form::ordered || policy.form == pcr_form::set)
      why = pcr_matcher(image, policy, log, *bank).match(matched);
    // All PCRs are gone through even after a difference: the image that shares most is the nearest.
    if (why && !first)
      first = std::move(why);
  }
  if (!first)
    return std::nullopt;
  return mismatch{*std::move(first), matched};
}

} // namespace custos::attestation
