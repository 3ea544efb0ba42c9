#pragma once

#include "runtime/program/program.hpp"

namespace custos::runtime {

/// Adds --yes to a command that may need consent.
inline void add_yes_flag(CLI::App* to, bool& yes) {
  to->add_flag("--yes", yes, "Confirm a change that needs consent; a terminal asks instead");
}

} // namespace custos::runtime
