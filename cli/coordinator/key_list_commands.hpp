#pragma once
// The parts of `custos admin` that deal with single keys and the rules of their list.

#include "cli/session.hpp"

namespace custos::cli {

inline constexpr const char* administrators_path = "/api/custos/v1/administrators";

/// Returns the path with the cluster whose nodes are meant, if the caller names one.
std::string with_cluster(const session& s, const std::string& path);

/// Returns the columns that describe a key in an answer of administrators_path.
boost::json::object key_columns(const boost::json::object& key);
/// Returns one row for each key of each person and coordinator in that answer.
boost::json::array rows_of_accepted_keys(const boost::json::array& people);

/// Adds close-list, policy and unlock to the group.
void add_key_list_commands(command_set& commands, CLI::App* group);

} // namespace custos::cli
