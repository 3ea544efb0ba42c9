#pragma once
// The headers with which a caller and the coordinator's guard settle a change
// (docs/decisions/0056).

#include "messages/protocol/document.hpp"

namespace custos::protocol {

/// "ask" refuses a change that costs a host a key, and "yes" confirms it. "no" refuses a change
/// unless it is known to affect no host.
inline constexpr const char* confirm_header = "Custos-Confirm";
/// An answer has the number of its change here. A request with that number continues the change.
inline constexpr const char* change_header = "Custos-Change";
/// An answer has its change_remarks here, as JSON in base64url.
inline constexpr const char* remarks_header = "Custos-Effect";
/// A change that needs a confirmation fails with this check, and its message has the effect.
inline constexpr const char* unconfirmed_check = "unconfirmed";

struct change_remarks {
  std::vector<std::string> warnings, notes;
  bool is_final = false; ///< The change cannot be undone.
};
BOOST_DESCRIBE_STRUCT(change_remarks, (), (warnings, notes, is_final))

} // namespace custos::protocol
