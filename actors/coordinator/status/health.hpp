#pragma once
// How something of a trust authority cluster stands, in the words of the contract: NONE (nothing is
// known), OK, WARNING (it works, and needs attention), ERROR (the nodes differ, or it does not
// work). Pure.

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

/// Worse ones are greater.
enum class health : std::uint8_t { none, ok, warning, error };
std::string_view to_string(health h);

/// One thing that is not as it should be, for people.
struct finding {
  health how = health::warning;
  std::string what;
};
using findings = std::vector<finding>;

/// The worst; OK without any.
health worst_of(const findings& all);
std::string health_of(const findings& all);
/// As the contract's list of localizable messages.
boost::json::array messages_of(const findings& all);
boost::json::array messages_of(const std::vector<std::string>& details);

} // namespace custos::coordinator
