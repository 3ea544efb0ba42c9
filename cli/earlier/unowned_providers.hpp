#pragma once
// Nodes and coordinators of earlier releases do not know the owners of keys.

#include "cli/session.hpp"

namespace custos::cli {

/// Creates the provider from `body`, which names no owners, if owners are the reason for `refusal`,
/// and warns of that. Returns any other refusal unchanged.
result<boost::json::value> retry_without_owners(session& s, const std::string& name,
                                                const boost::json::object& body,
                                                const error& refusal);

} // namespace custos::cli
