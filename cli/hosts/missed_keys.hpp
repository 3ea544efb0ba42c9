#pragma once
// The warning that a hand-over on a restored site may be incomplete.

#include "cli/session.hpp"

namespace custos::cli {

/// Warns if the coordinator's answer to a hand-over or to a replacement of a TPM has
/// `may_miss_keys`. The two hosts are the same for a replacement.
void warn_of_missed_keys(session& s, const boost::json::value& answer, const std::string& from,
                         const std::string& to);

} // namespace custos::cli
