#include "cli/images/value_fallback.hpp"

#include "actors/attestation/boot/measured_boot.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

namespace custos::cli {

namespace {

std::uint32_t unexplained_pcrs(const golden_host& host, crypto::hash_alg bank) {
  attestation::quoted_bank reported{bank, 0, {}};
  for (const auto& one : host.reported)
    if (one.bank == static_cast<std::uint16_t>(bank)) {
      reported.values.at(one.pcr) = one.value;
      reported.mask |= 1U << one.pcr;
    }
  const auto measured = attestation::measured_boot::read(host.event_log, {}, std::array{reported});
  const auto* const replayed = measured ? measured->replayed().find(bank) : nullptr;
  if (replayed == nullptr)
    return 0; // Building the image reports the cause.
  std::uint32_t out = 0;
  for (const auto pcr :
       attestation::pcrs_in(reported.mask & replayed->touched & attestation::fallback_pcrs))
    if (!std::ranges::equal(replayed->value(pcr), reported.values.at(pcr)))
      out |= 1U << pcr;
  return out;
}

} // namespace

std::vector<attestation::golden_boot>
boots_with_needed_values(const session& s, const std::vector<golden_host>& hosts,
                         attestation::build_options& options) {
  for (const auto& host : hosts) {
    if (host.reported.empty())
      continue;
    if (host.event_log.empty())
      s.warn(host.source +
             " is empty, so the image lists PCR values, and Custos cannot show what was booted");
    for (const auto pcr : attestation::pcrs_in(unexplained_pcrs(host, options.bank) & options.pcrs &
                                               ~options.exact & ~options.ignored)) {
      s.warn(host.source + " does not explain PCR " + std::to_string(pcr) +
             ", so the image checks it by value");
      options.exact |= 1U << pcr;
    }
  }
  std::vector<attestation::golden_boot> out;
  for (const auto& host : hosts)
    std::ranges::copy_if(host.reported, std::back_inserter(out.emplace_back(host.boot()).values),
                         [&](const pcr_value& one) {
                           return host.event_log.empty() ||
                                  attestation::has(options.exact, one.pcr);
                         });
  return out;
}

} // namespace custos::cli
