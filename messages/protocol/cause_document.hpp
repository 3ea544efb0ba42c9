#pragma once
// The JSON form of an error's cause.

#include "messages/protocol/document.hpp"
#include "messages/stated_cause.hpp"

namespace custos {

BOOST_DESCRIBE_STRUCT(stated_cause, (), (name, host, image))
inline bool keeps_empty(const stated_cause& /*cause*/, const void* /*member*/) {
  return false;
}

} // namespace custos
