#pragma once
// Images from the boots of running hosts. A host sends its boot log without a signature, so an
// image made of it has to be checked against the quoted evidence that the nodes keep.

#include "actors/coordinator/images/image_versions.hpp"
#include "cli/images/golden_hosts.hpp"
#include "cli/session.hpp"

#include <functional>
#include <string>
#include <vector>

namespace custos::cli {

/// Returns the path of a host's TPM at the coordinator.
std::string tpm_path_of(const std::string& host);

/// Fetches a host's boot log through the coordinator.
result<golden_host> fetch_golden_host(session& s, const std::string& host);

/// Returns the same, whatever the nodes could read of it. Nothing of it is verified.
result<golden_host> fetch_host_boot(session& s, const std::string& host);

/// Fails unless the nodes would accept the host with `image` as `object`, and without the `others`.
result<void> check_before_import(session& s, const std::string& host, const base_image& image,
                                 const std::string& object,
                                 std::vector<coordinator::image_version> others);

/// Fails unless `image` alone, without other images or approvals, accepts each host's evidence.
result<void> check_before_export(session& s, const std::vector<std::string>& hosts,
                                 base_image image);

/// Runs one of these checks. If the image passes only without PCR 13, which an agent's setting
/// `pcrs` may leave out, it removes that PCR from the image and warns.
result<void> fit_to_quoted_pcrs(const session& s, base_image& image,
                                const std::function<result<void>(const base_image&)>& check);

} // namespace custos::cli
