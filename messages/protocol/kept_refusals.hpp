#pragma once
// The single withdrawals and revocation lists that an old copy of an object must not end. Pure.

#include "messages/config_commands.hpp"
#include "messages/error.hpp"

#include <boost/json/object.hpp>

namespace custos::protocol {

/// Adds to each list of withdrawals or CRLs in `into` the entries of `stored` that it lacks, and
/// replaces an older CRL with the stored one. An empty or absent list is left to
/// keep_unmentioned(). Returns the names of what was kept, and fails if a CRL cannot be read.
result<std::vector<std::string>> keep_refusals(object_kind kind, const boost::json::object& stored,
                                               boost::json::object& into);

} // namespace custos::protocol
