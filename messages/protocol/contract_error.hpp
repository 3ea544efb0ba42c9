#pragma once
// The coordinator's errors, as its clients read them.

#include "adapters/http/http.hpp"
#include "messages/error.hpp"

#include <string>

namespace custos::protocol {

/// Returns the id of the message with which the coordinator reports this kind of error.
std::string contract_error_id(errc code);

/// Returns the error in a response of the coordinator. The field is part of the message. A body of
/// any other form becomes errc::internal, with the HTTP status as its message.
error error_of_contract(const http::response& r);

} // namespace custos::protocol
