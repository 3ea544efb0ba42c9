#pragma once
// Uses the PCR values of a running host where its boot log does not explain them.

#include "cli/images/golden_hosts.hpp"
#include "cli/session.hpp"

namespace custos::cli {

/// Returns the boots for an image. Adds each PCR of the firmware that a log does not replay to
/// `options.exact`, and warns of it. The nodes must confirm the image, because the values have no
/// signature.
std::vector<attestation::golden_boot>
boots_with_needed_values(const session& s, const std::vector<golden_host>& hosts,
                         attestation::build_options& options);

} // namespace custos::cli
