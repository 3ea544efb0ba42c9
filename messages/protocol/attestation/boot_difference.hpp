#pragma once
// Finds the difference between the facts of two boots. Digests decide what differs; labels only
// describe it. Pure.

#include "messages/boot_change.hpp"
#include "messages/boot_facts.hpp"

#include <string>

namespace custos::attestation {

/// The PCRs of a comparison, a bit each.
struct pcr_comparison {
  std::uint32_t by_events = 0; ///< These differ, and both sides have their events.
  std::uint32_t by_value = 0;  ///< These differ, and one side has only the value.
  std::uint32_t unlogged = 0;  ///< Those of `by_value` that the new boot's log should explain.
  std::uint32_t equal = 0;     ///< These are known to be equal.
  std::uint32_t sets = 0;      ///< The first side lists what these may have, not what they have.
  std::uint32_t revealed = 0;  ///< Those of `by_value` for which only the new boot has a log.
  std::uint32_t unknown = 0;   ///< Those of `unlogged` that may be equal, since no value is known.
};

/// Returns how `after` differs from `before` in those PCRs. Either side may stand for an image or a
/// prediction.
boot_change difference(const boot_facts& before, const boot_facts& after,
                       const pcr_comparison& pcrs);

/// Returns the PCRs in which two boots that nodes have seen differ, and those in which they do not.
pcr_comparison compare_pcrs(const boot_facts& before, const boot_facts& after);

/// Returns how two boots that nodes have seen differ. It has no parts if they are equal.
boot_change difference(const boot_facts& before, const boot_facts& after);

/// A refused boot that an approval would accept.
struct waiting_change {
  const boot_facts& boot;
  const std::string& image; ///< The name of the image that the approval is for.
  /// What the approval grants although it may be as in the last accepted boot.
  const boot_change& also;
};

/// Returns the change that a person is asked about: the difference from the host's last accepted
/// boot, whatever its image, followed by the parts of `waiting.also` that this does not show.
boot_change change_since(const past_boot& last, const waiting_change& waiting);

} // namespace custos::attestation
