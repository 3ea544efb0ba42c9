#pragma once
// The commands that take a site from empty machines to its first key.

#include "cli/session.hpp"
#include "runtime/program/typed_token.hpp"

#include <string>

namespace custos::cli {

inline const std::string login_tokens_path = "/api/custos/v1/login-tokens";

/// Adds `init`.
void add_init_command(command_set& commands);
/// Adds `join`.
void add_node_join_command(command_set& commands);
void add_address_command(command_set& commands);
/// Adds `password`, and the commands for second factors.
void add_password_commands(command_set& commands);
/// Adds `login`, and the group `join-token`.
void add_login_commands(command_set& commands);

/// Does what `custos login --local` does, unless a login is stored already.
result<void> ensure_local_login(session& s, const std::string& passphrase_file);
/// Fails if the machine has a node. The advice does not stop a server that is in use.
result<void> check_has_no_node();
/// Fails likewise, and also if the machine has data or credentials of a coordinator.
result<void> check_machine_is_new();
/// Returns the tokens for a second and a third server, from the node at this URL.
result<boost::json::object> invite_servers(session& s, const std::string& node);
/// Prints the tokens in `site` as commands, or the whole of it as JSON.
void print_invitations(const session& s, const std::string& name, const boost::json::object& site);

/// Returns the token with its prefix if a person reads it. Scripts get none, because they may pass
/// the token to a program of an earlier release.
std::string shown_token(const session& s, runtime::token_use use, const std::string& token);

} // namespace custos::cli
