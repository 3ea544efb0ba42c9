#pragma once
// Coordinators and nodes of earlier releases describe a waiting boot only in a sentence.

#include "cli/session.hpp"
#include "messages/protocol/attestation/change_text.hpp"

namespace custos::cli {

/// Returns the change of the host's announced boot from its verdict, or an empty text if none is
/// known to wait.
std::string announced_change_in_verdict(session& s, const std::string& host);

/// Returns the lists of changed and unchanged parts in a change's sentence.
attestation::change_lists lists_in_sentence(std::string_view change);

} // namespace custos::cli
