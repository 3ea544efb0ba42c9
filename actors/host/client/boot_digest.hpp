#pragma once

#include "messages/next_boot.hpp"

#include <string>

namespace custos::host {

/// Returns a digest of all measurements of the boot and of its menu, in hex.
std::string digest_of_boot(const predicted_boot& boot);

} // namespace custos::host
