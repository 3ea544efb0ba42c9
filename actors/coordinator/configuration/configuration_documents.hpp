#pragma once
// Key providers as whole documents at the coordinator: what may be seen of them, and how one that
// is written whole keeps what only the cluster knows. Pure.

#include "messages/error.hpp"

#include <boost/json/object.hpp>

namespace custos::coordinator {

/// The node's document without anything sealed; `password_set` says whether there is a password.
boost::json::object visible_provider(const boost::json::object& document);

/// `given` takes the place of `stored` but for certificates, sealed values and primary keys, which
/// have operations of their own: errc::invalid_argument names one that was given. The primary key
/// stays if `given` names none, and since when the interval of its rotation counts.
result<boost::json::object> rewritten_provider(const boost::json::object& stored,
                                               boost::json::object given);

} // namespace custos::coordinator
