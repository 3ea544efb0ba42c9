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

/// Returns whether the log has an event in the PCR that an image would judge.
inline bool has_events_in(const eventlog::parsed_log& log, std::uint32_t pcr) {
  return std::ranges::any_of(log.events,
                             [pcr](const auto& e) { return eventlog::is_judged(e, pcr); });
}

} // namespace custos::attestation
