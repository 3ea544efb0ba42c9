#pragma once
// `custos init` names the first login "operator", although that is also the name of a lesser role.

#include "cli/session.hpp"

namespace custos::cli {

inline constexpr std::string_view first_login_name = "operator";

/// Prints the role of that login below a list in which its name appears. It prints nothing for a
/// script, if the role is operator too, or if the role cannot be read.
void explain_first_login(session& s);

} // namespace custos::cli
