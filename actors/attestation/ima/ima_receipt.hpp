#pragma once
// What a node judged of a host's IMA list, given to the host to keep: any node of the cluster goes
// on from there, also after both were restarted. Authentic by a MAC whose key is derived from the
// cluster's challenge key; no secret. It holds for one AK, boot and policy (see ima_state), and for
// one run of the TPM: a sleep may have cost it its PCRs (CVE-2018-6622). Pure.

#include "actors/attestation/ima/ima_check.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace custos::attestation {

std::string make_ima_receipt(byte_view challenge_key, const ima_state& state,
                             std::uint32_t restart_count);

/// Nothing: it is not of this cluster or of another run of the TPM, and the whole list is needed.
std::optional<ima_state> read_ima_receipt(byte_view challenge_key, std::string_view text,
                                          std::uint32_t restart_count);

} // namespace custos::attestation
