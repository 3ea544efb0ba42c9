#pragma once
// Changes that may take keys from hosts: somebody is told whom they hit, and agrees, before they
// are made.

#include "cli/session.hpp"

#include <string>

namespace custos::cli {

/// Returns whether standard input is a terminal and the output is not JSON.
bool can_prompt(const session& s);
/// Prints `warning` and reads a line from standard input. Fails with `refusal` unless it is "yes".
result<void> prompt(const session& s, const std::string& warning, const error& refusal);

/// Returns whether CUSTOS_YES is 1, which lets scripts that predate a confirmation run unchanged.
bool environment_says_yes();

/// Returns whether a question is asked: there is a terminal, and neither `yes` nor CUSTOS_YES is
/// set.
bool asks_at_terminal(const session& s, bool yes);
/// Asks if asks_at_terminal() is true, and fails unless the person agrees. A script always passes.
result<void> confirm_at_terminal(const session& s, bool yes, const std::string& warning);

/// Does the same, but a script fails without `yes`. Only commands that always asked may use it.
result<void> require_consent(const session& s, bool yes, const std::string& warning);

/// Returns whether the coordinator reports that the caller lacks this privilege. It only decides
/// what to offer, so it returns false if that is unknown.
bool lacks_privilege(session& s, std::string_view privilege);

/// Whom a change would hit, as the coordinator says.
struct consequence {
  std::string why;   ///< for people; empty: nobody
  bool known = true; ///< false: there may be others
};
/// Changes nothing, whatever the coordinator's release.
result<consequence> consequence_of(session& s, const std::string& method, const std::string& path,
                                   const boost::json::value& body = {});

/// Makes the change, unless `yes` only if it hits nobody, or if a person at the terminal agrees.
/// errc::invalid_argument names --yes: nothing has changed.
result<boost::json::value> change_with_consent(session& s, bool yes, const std::string& method,
                                               const result<std::string>& path,
                                               const boost::json::value& body = {});

} // namespace custos::cli
