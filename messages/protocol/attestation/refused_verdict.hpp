#pragma once
// Each node knows only the boots that it has judged, so the coordinator completes a refusal with
// the acceptances of the other nodes. Pure.

#include "messages/host_verdict.hpp"

namespace custos::attestation {

/// Makes `change` and `change_facts` of a refusal compare with `last`, an acceptance by another
/// node. The digest of the change stays the same. This does nothing if no approval would help, or
/// if the verdict compares with that boot or a later one already. If `last` is no longer valid, or
/// a boot has no facts, the node's own description is kept as well.
void compare_with_acceptance(host_verdict& refused, const past_boot& last, bool has_lapsed);

} // namespace custos::attestation
