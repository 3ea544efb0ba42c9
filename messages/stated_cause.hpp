#pragma once
// The cause of an error as documents hold it. messages/causes.hpp converts it.

#include <string>

namespace custos {

/// The name is a text, so that a cause of a later release passes through unchanged.
struct stated_cause {
  std::string name;
  std::string host = {}; ///< See error_facts for this member and the next.
  std::string image = {};
  friend bool operator==(const stated_cause&, const stated_cause&) = default;
};

} // namespace custos
