#pragma once
// Errors that name the check that refused.

#include "messages/error.hpp"

#include <string>
#include <string_view>
#include <utility>

namespace custos::keyprovider {

inline error refusal(errc code, std::string_view check, std::string message) {
  auto e = make_error(code, std::move(message));
  e.check = check;
  return e;
}

} // namespace custos::keyprovider
