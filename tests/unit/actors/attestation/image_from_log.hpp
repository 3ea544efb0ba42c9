#pragma once
// A base image of one recorded boot, as tests want it; golden hosts have build_image.

#include "actors/attestation/boot/image_match.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <string>
#include <utility>

namespace custos::attestation {

/// Makes a base image from a log: ordered form for each PCR of `pcrs` that has events.
inline result<base_image> image_from_log(const eventlog::parsed_log& log, crypto::hash_alg bank,
                                         std::uint32_t pcrs, std::string name,
                                         std::string version) {
  const auto index = log.bank_index(bank);
  if (!index)
    return field_error(errc::invalid_argument, "bank",
                       "the event log has no bank " + std::string(crypto::to_string(bank)));
  base_image image;
  image.name = std::move(name);
  image.version = std::move(version);
  image.bank = crypto::to_string(bank);
  for (const auto pcr : pcrs_in(pcrs)) {
    pcr_policy policy;
    policy.pcr = pcr;
    for (const auto& e : log.events)
      if (eventlog::is_judged(e, pcr))
        policy.events.push_back({e.type, to_bytes(log.digest(e, *index)), eventlog::describe(e)});
    if (!policy.events.empty())
      image.pcrs.push_back(std::move(policy));
  }
  if (image.pcrs.empty())
    return make_error(errc::invalid_argument, "the event log has no events in the PCRs asked for");
  return image;
}

} // namespace custos::attestation
