#pragma once
// Looks up one PCR in an image or in a log. Pure.

#include "adapters/eventlog/event_types.hpp"
#include "messages/config.hpp"

#include <algorithm>
#include <cstdint>

namespace custos::attestation {

/// Returns the image's policy for the PCR, or null if the image does not judge that PCR.
inline const pcr_policy* judged_policy(const base_image& image, std::uint32_t pcr) {
  const auto found = std::ranges::find(image.pcrs, pcr, &pcr_policy::pcr);
  return found == image.pcrs.end() || found->form == pcr_form::ignored ? nullptr : &*found;
}

/// Returns whether the policy compares events, so that the log must lead to the quoted value.
inline bool is_by_events(const pcr_policy& policy) {
  return policy.form == pcr_form::ordered || policy.form == pcr_form::set;
}

/// Returns the PCRs that the image judges, as a mask.
inline std::uint32_t judged_pcrs(const base_image& image) {
  std::uint32_t out = 0;
  for (const auto& policy : image.pcrs)
    out |= policy.form == pcr_form::ignored ? 0 : 1U << policy.pcr;
  return out;
}

/// Returns whether the log has an event in the PCR that an image would judge.
inline bool has_events_in(const eventlog::parsed_log& log, std::uint32_t pcr) {
  return std::ranges::any_of(log.events,
                             [pcr](const auto& e) { return eventlog::is_judged(e, pcr); });
}

} // namespace custos::attestation
