#pragma once
// Rewrites the answers of servers for a person at a terminal. Pipes, files and --json get the
// answers with all their members and original names.

#include "messages/error.hpp"

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <string>

namespace custos::cli {

class session;

/// Returns whether the session prints text and standard output is a terminal.
bool is_for_people(const session& s);

/// Returns the answer without empty and internal members, with names in words, and with readable
/// times, durations and truth values. `now` is in Unix seconds. The result is meant for
/// as_text_block(), which filters it.
boost::json::value readable_answer(const boost::json::value& answer, std::int64_t now);

/// Returns the error without the names that only programs need.
error readable_error(error e);

/// Turns the name of an operation such as "custos:Hosts.replaceTpm" into "hosts: replace tpm".
std::string readable_operation(std::string_view name);

} // namespace custos::cli
