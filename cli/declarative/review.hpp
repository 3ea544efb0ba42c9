#pragma once
// Lists in an export what people review but `custos apply` never changes.

#include "cli/declarative/coordinator.hpp"

namespace custos::declarative {

/// Returns YAML comments with one line for each approval, quarantine, revoked key, user and role. A
/// list that the caller may not read, or that an earlier release lacks, is marked as missing.
result<std::string> review_of(cli::session& s, const configuration& all);

} // namespace custos::declarative
