#include "runtime/usage/nearest.hpp"

namespace custos::runtime::usage {

std::string did_you_mean(std::string_view typed, const std::vector<std::string>& names) {
  const auto meant = nearest(typed, names);
  return meant ? ": did you mean " + *meant + "?" : "";
}

} // namespace custos::runtime::usage
