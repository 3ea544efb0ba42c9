#pragma once
// Runs other programs, and systemctl in particular.

#include "adapters/process/run_program.hpp"

#include <string>
#include <vector>

namespace custos::runtime {

/// Runs systemctl with these arguments. Fails with errc::unavailable unless it exits with 0.
result<void> systemctl(std::vector<std::string> arguments);

} // namespace custos::runtime
