#pragma once

#include <cstring>
#include <string>

namespace custos::text {

/// Returns whether `a` comes first when numbers are compared by value, as web-2 does before web-10.
inline bool natural_less(const std::string& a, const std::string& b) {
  return ::strverscmp(a.c_str(), b.c_str()) < 0;
}

} // namespace custos::text
