#pragma once
// Judges the IMA log of a host that measures its software. This never refuses an attestation. Pure.

#include "actors/attestation/ima/ima_check.hpp"
#include "messages/config.hpp"

namespace custos::attestation {

/// How far a boot's log has been judged.
struct software_progress {
  ima_state log;
  software_state state;
};

/// Returns the progress after the entries in `input`, or nullopt if the whole log is needed. If a
/// whole log is wrong, the result has no entries, and its state has that doubt.
std::optional<software_progress> check_software(const ima_input& input,
                                                std::optional<software_progress> before,
                                                const std::string& host,
                                                const config_snapshot& config, std::int64_t now);

/// Returns a receipt with which any node of the cluster can continue.
std::string make_software_receipt(byte_view challenge_key, const software_progress& progress,
                                  std::uint32_t restart_count);
/// Returns nullopt unless this cluster has made the receipt for this run of the TPM.
std::optional<software_progress>
read_software_receipt(byte_view challenge_key, std::string_view text, std::uint32_t restart_count);

} // namespace custos::attestation
