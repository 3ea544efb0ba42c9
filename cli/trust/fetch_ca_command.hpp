#pragma once
// custos trust fetch-ca: downloads the intermediate CAs between a TPM and a root that is trusted.

#include "cli/session.hpp"

namespace custos::cli {

void add_fetch_ca_command(command_set& commands, CLI::App* group);

} // namespace custos::cli
