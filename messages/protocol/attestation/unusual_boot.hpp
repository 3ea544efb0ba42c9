#pragma once
// Decides which waiting boots must be named by their id before they are approved. The coordinator
// and the command line share this rule. Pure.

#include "messages/boot_change.hpp"
#include "messages/protocol/approval_question.hpp"

#include <string>

namespace custos::attestation {

/// Returns the most serious reason why a routine update would not explain the boot, or an empty
/// text if it is ordinary. `facts` are those of its change.
std::string why_unusual(const protocol::approval_question& question, const boot_change& facts);

/// Returns the same, but disregards a move to another image.
std::string why_unusual_apart_from_move(const protocol::approval_question& question,
                                        const boot_change& facts);

} // namespace custos::attestation
