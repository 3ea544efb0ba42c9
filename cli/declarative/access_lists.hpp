#pragma once
// The lists under a key provider's `access`. An empty one restricts nothing, although it reads like
// "nobody", so a file must not lift a restriction with one by accident. Pure.

#include "messages/error.hpp"

#include <boost/json/object.hpp>

namespace custos::declarative {

/// Turns single values, numbers and truth values under `access` into lists of texts. Fails if a
/// name without a value would leave the provider unrestricted; the error's field is a pointer into
/// the provider.
result<void> read_access_lists(boost::json::object& provider);

} // namespace custos::declarative
