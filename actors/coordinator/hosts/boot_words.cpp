#include "actors/coordinator/hosts/boot_words.hpp"

#include "adapters/text/printable.hpp"

#include <algorithm>
#include <array>
#include <ctime>

namespace custos::coordinator {

namespace {

constexpr std::size_t named_digest_digits = 12;

std::string day_and_minute(std::int64_t at) {
  const std::time_t seconds = at;
  std::tm utc{};
  std::array<char, 32> text{};
  if (::gmtime_r(&seconds, &utc) == nullptr ||
      std::strftime(text.data(), text.size(), " %b %H:%M UTC", &utc) == 0)
    return std::to_string(at);
  return std::to_string(utc.tm_mday) + text.data();
}

} // namespace

const boot_fact* summary_fact(const protocol::summary_ptr& running, std::string_view kind) {
  if (running)
    for (const auto& fact : running->facts)
      if (fact->kind == kind)
        return fact.get();
  return nullptr;
}

std::string short_digest_of(const boot_fact& fact) {
  return fact.digest.substr(0, named_digest_digits);
}

std::string name_of_fact(const boot_fact& fact) {
  return fact.label.empty() ? short_digest_of(fact) : fact.label;
}

bool is_claimed(const boot_fact& fact) {
  return !fact.proven && !fact.label.empty();
}

std::string_view title_of_fact(std::string_view kind) {
  const auto* const found =
      std::ranges::find(attestation::fact_kinds, kind, &attestation::fact_kind::kind);
  return found == attestation::fact_kinds.end() ? kind : found->title;
}

std::string decision_in_words(const protocol::host_decision& decision) {
  auto out = decision.reason.empty() ? "no reason given" : text::printable(decision.reason);
  out.append(" (").append(text::printable(decision.by));
  if (decision.since != 0)
    out.append(decision.by.empty() ? "" : ", ").append(day_and_minute(decision.since));
  return out + ")";
}

} // namespace custos::coordinator
