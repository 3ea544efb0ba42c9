#pragma once
// Renames what a former server has left on this machine.

#include "messages/error.hpp"

#include <string>

namespace custos::cli {

/// Renames the folder of the stored login, and returns its new path.
result<std::string> set_login_aside();

} // namespace custos::cli
