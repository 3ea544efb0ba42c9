#pragma once
// Reads the answer of a call as a document.

#include "messages/error.hpp"
#include "messages/protocol/document.hpp"

namespace custos::protocol {

/// Returns an answer as T, which is a document or a vector of documents. Fails only if the call has
/// failed. An answer of another form reads as an empty T, in the manner of decode().
template <class T>
result<T> decoded(const result<boost::json::value>& answer) {
  CUSTOS_CHECK(answer);
  return detail::from_value<T>(*answer).value_or(T());
}

} // namespace custos::protocol
