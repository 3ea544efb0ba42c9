#include "messages/error.hpp"

namespace custos {

error::error() = default;
error::error(const error&) = default;
error::error(error&&) noexcept = default;
error& error::operator=(const error&) = default;
error& error::operator=(error&&) noexcept = default;
error::~error() = default;

error field_error(errc code, std::string field, std::string message) {
  error e;
  e.code = code;
  e.field = std::move(field);
  e.message = std::move(message);
  return e;
}

error make_error(errc code, std::string message) {
  error e;
  e.code = code;
  e.message = std::move(message);
  return e;
}

} // namespace custos
