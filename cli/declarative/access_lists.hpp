#pragma once
// The lists under a key provider's `access`. An empty one restricts nothing, although it reads like
// "nobody", so a file must not lift a restriction with one by accident. Pure.

#include "cli/declarative/plan.hpp"
#include "messages/error.hpp"

namespace custos::declarative {

/// Turns single values, numbers and truth values under `access` into lists of texts, and returns
/// the names of the lists that are []. Fails if a name without a value would leave the provider
/// unrestricted; the error's field is a pointer into the provider.
result<std::set<std::string>> read_access_lists(boost::json::object& provider);

/// Fails if a list that the file gives as [] would lift a restriction that a provider has now.
result<void> check_empty_lists(const configuration& wanted, const configuration& present);

/// Returns a sentence for each kind of restriction that the plan lifts from a provider entirely.
std::vector<std::string> lifted_restrictions(const plan& all, const configuration& present);

} // namespace custos::declarative
