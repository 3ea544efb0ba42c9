#pragma once
// Images from the boots of running hosts. A host sends its boot log without a signature, so an
// image made of it has to be checked against the quoted evidence that the nodes keep.

#include "cli/images/golden_hosts.hpp"
#include "cli/session.hpp"

#include <string>
#include <vector>

namespace custos::cli {

/// Returns the path of a host's TPM at the coordinator.
std::string tpm_path_of(const std::string& host);

/// Fetches a host's boot log through the coordinator.
result<golden_host> fetch_golden_host(session& s, const std::string& host);

/// Returns the same, whatever the nodes could read of it. Nothing of it is verified.
result<golden_host> fetch_host_boot(session& s, const std::string& host);

/// Fails unless the nodes would accept the host once `image` is stored as `object`.
result<void> check_before_import(session& s, const std::string& host, const base_image& image,
                                 const std::string& object);

/// Fails unless `image` alone, without other images or approvals, accepts each host's evidence.
result<void> check_before_export(session& s, const std::vector<std::string>& hosts,
                                 base_image image);

} // namespace custos::cli
