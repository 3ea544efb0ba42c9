#pragma once
// Coordinators and nodes of earlier releases describe a waiting boot only in a sentence.

#include "messages/protocol/attestation/change_text.hpp"

namespace custos::cli {

/// Returns the lists of changed and unchanged parts in a change's sentence.
attestation::change_lists lists_in_sentence(std::string_view change);

} // namespace custos::cli
