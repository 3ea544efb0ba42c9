#pragma once
// The rule for consent: a terminal asks exactly where a script needs --yes.

#include "cli/session.hpp"

#include <string>

namespace custos::cli {

/// Returns whether standard input is a terminal and the output is not JSON.
bool can_prompt(const session& s);
/// Prints `warning` and reads a line from standard input. Fails with `refusal` unless it is "yes".
result<void> prompt(const session& s, const std::string& warning, const error& refusal);

/// Returns whether CUSTOS_YES is 1, which is the same as --yes.
bool environment_says_yes();

/// Passes with --yes, or if a person at a terminal agrees to `effect`, which is whole sentences.
/// Otherwise it fails with an error that names --yes. Call it before the command's first write.
/// The guard still asks about what it finds, unless the command then sets remarks().has_consent.
result<void> require_consent(const session& s, const std::string& effect);

/// Returns whether the coordinator reports that the caller lacks this privilege. It only decides
/// what to offer, so it returns false if that is unknown.
bool lacks_privilege(session& s, std::string_view privilege);

} // namespace custos::cli
