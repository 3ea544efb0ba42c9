#pragma once
// Tells on standard error which hosts a change affects. Only a person at a terminal is asked, and a
// preview that fails never stops the change, so scripts work as they did without it.

#include "actors/protocol/impact/impact.hpp"
#include "runtime/cli/session.hpp"

#include <string>
#include <vector>

namespace custos::cli {

/// Returns the request for a preview of writing one object, or of deleting it.
boost::json::object putting(const char* kind, const std::string& name, boost::json::object object);
boost::json::object erasing(const char* kind, const std::string& name);

/// Asks the coordinator for a preview. `authority` is the path of the trust authority cluster. The
/// answer is empty if the coordinator is of an earlier release or finds the change invalid, which
/// the change itself will report. Any other failure is a reason in `unknown`.
protocol::change_impact impact_of(session& s, const result<std::string>& authority,
                                  const boost::json::object& changes);

/// Prints the effects of a change that is about to be made, and asks at a terminal if hosts would
/// lose keys. It fails only if the person does not agree.
result<void> announce_change(session& s, const boost::json::object& changes, bool yes);

/// Returns the sentences to print once a new object exists. Call it before creating the object.
std::vector<std::string> sentences_for_creation(session& s, const boost::json::object& changes);

/// Adds the flag --yes.
void add_yes_flag(CLI::App* command, bool& yes);

} // namespace custos::cli
