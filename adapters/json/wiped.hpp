#pragma once
// Boost.JSON values that may hold a secret among other things: their memory is wiped when freed.

#include "adapters/json/json.hpp"
#include "messages/secrets/wiped_text.hpp"

#include <boost/json.hpp>

namespace custos::json {

/// Memory that is wiped when freed, for values that are made anew. Thread-safe.
boost::json::storage_ptr wiped_storage();

/// parse_secret_object() as a value in wiped_storage(). `text` is the caller's to wipe.
result<boost::json::object> parse_wiped(std::string_view text,
                                        std::size_t bytes_max = document_bytes_max);

/// A value as JSON, without a copy of it that stays behind.
crypto::wiped_text wiped_text_of(const boost::json::value& v);

} // namespace custos::json
