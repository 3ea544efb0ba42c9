#pragma once
// Members that documents may lack.

#include "messages/error.hpp"

#include <optional>
#include <utility>

namespace custos::attestation {

/// What a document lacks is as in a new object: empty, 0 or false.
template <class T>
result<T> or_default(result<std::optional<T>> read) {
  if (!read)
    return std::move(read).failure();
  return std::move(*read).value_or(T{});
}

} // namespace custos::attestation
