#pragma once
// Shows on standard error which hosts a change affects.

#include "cli/session.hpp"
#include "messages/protocol/impact/impact.hpp"
#include "messages/protocol/impact/impact_text.hpp"

#include <string>
#include <vector>

namespace custos::cli {

/// Returns the request for a preview of writing one object.
boost::json::object putting(const char* kind, const std::string& name, boost::json::object object);

/// Asks the coordinator for a preview. `authority` is the path of the trust authority cluster. The
/// answer is empty if the coordinator is of an earlier release or finds the change invalid, which
/// the change itself will report. Any other failure is a reason in `unknown`.
protocol::change_impact impact_of(session& s, const result<std::string>& authority,
                                  const boost::json::object& changes);

/// Prints those of the sentences that the user has not read yet.
void announce(const session& s, const protocol::change_remarks& remarks);

/// Ends a command that has made a change. A person reads how to undo it, and a program gets the
/// warnings as JSON if there was no other answer. A command that has failed says what it has done.
void conclude_change(session& s, bool has_succeeded);

/// Shows the global flag --yes in the help of a command that often needs it.
void add_yes_flag(CLI::App* command);

} // namespace custos::cli
