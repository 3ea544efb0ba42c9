#pragma once
// What to do about an error, where the command line knows more than whoever made it.

#include "cli/session.hpp"

#include <cstdint>
#include <string>

namespace custos::cli {

/// A sentence about the caller's options, or none. `now` judges the client certificate.
std::string next_step(const error& e, const global_options& given, std::int64_t now);

/// Prints to standard error why `command` failed, and what to do about it.
void explain_failure(const error& e, session& s, const CLI::App& command);

} // namespace custos::cli
