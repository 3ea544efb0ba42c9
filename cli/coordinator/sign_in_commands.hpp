#pragma once
// custos sign-in: the OpenID Connect provider through which people reach the console.

#include "cli/session.hpp"

namespace custos::cli {

void add_sign_in_commands(command_set& commands);

} // namespace custos::cli
