#pragma once
// Leaves out of a base image what nodes or a coordinator of an earlier release cannot read.

#include "cli/images/golden_hosts.hpp"
#include "cli/session.hpp"

namespace custos::cli {

/// Returns the version of the cluster. It counts as the newest if the caller may not read it.
std::int64_t common_version_of_nodes(session& s);

/// Changes a golden host, so that a cluster of this version can read an image of it.
void reduce_to_version(golden_host& host, std::int64_t version);

/// Imports the image at `path` without its boot rule if the rule is the reason for `refusal`, and
/// warns of that. Returns any other refusal unchanged, and fails if the image needs its rule.
result<boost::json::value> retry_without_boot_rule(session& s, const result<std::string>& path,
                                                   const base_image& image, const error& refusal);

} // namespace custos::cli
