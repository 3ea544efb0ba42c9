#pragma once
// Reads a member's answer as one of the documents of messages/protocol/.

#include "actors/coordinator/api/contract.hpp"
#include "messages/protocol/document.hpp"

#include <optional>

namespace custos::coordinator {

/// Returns nullopt in the same cases as answered_object(), to which an optional limit is passed.
template <protocol::document T>
std::optional<T> answered_document(const target_outcome& outcome, auto... bytes_max) {
  const auto answer = answered_object(outcome, bytes_max...);
  if (!answer)
    return std::nullopt;
  return protocol::decode<T>(*answer);
}

} // namespace custos::coordinator
