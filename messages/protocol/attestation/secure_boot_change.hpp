#pragma once
// Finds what differs in PCR 7. Pure.

#include "messages/boot_change.hpp"
#include "messages/boot_facts.hpp"

#include <vector>

namespace custos::attestation {

using item_list = std::vector<const fact_item*>;

/// Returns the changes of Secure Boot's state and databases, the most important first. The
/// arguments are the variables that only one of the boots has.
std::vector<changed_part> variable_changes(const item_list& gone, const item_list& come);

/// Returns the new certificates that have vouched for a program, and shim's changed settings.
std::vector<changed_part> authority_changes(const item_list& come);

} // namespace custos::attestation
