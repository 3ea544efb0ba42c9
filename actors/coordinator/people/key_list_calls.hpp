#pragma once
// The calls with which a coordinator and the nodes agree on the lists of accepted keys.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Sends a call that a node answers with its list, and adopts that. Nodes of an earlier release
/// have an empty list that is not kept. Fails if no node answers with a majority.
async<protocol::key_list> ask_for_key_list(const rooms& in, std::string cluster, http::call call);

/// Reports the uses that the nodes lack, the coordinators' own keys and `more`, and returns the
/// current list. Fails like ask_for_key_list().
async<protocol::key_list> exchange_key_list(const rooms& in, std::string cluster,
                                            std::vector<accepted_key> more = {});

/// Reads the lists of all trust authority clusters. Fails if one of them cannot be read.
async<> read_key_lists(const rooms& in);

/// Exchanges all lists, and returns the owners of the withdrawn keys that the nodes still list. It
/// must start on the actor. A failure is left to the next round.
later<std::set<std::string>> follow_key_lists(const rooms& in);

/// Returns the keys of the coordinator's copy that the coordinator has not withdrawn itself.
std::vector<accepted_key> current_keys(const rooms& in, const std::string& cluster);

/// Returns the coordinators' keys that lie on a server, but that no coordinator of the group uses.
std::vector<accepted_key> stray_coordinator_keys(const rooms& in, const std::string& cluster);

/// Returns whether the site requires a second factor for backups and changes of access.
bool requires_code(const rooms& in);

/// Returns the first digits of a key's id, by which commands name it.
std::string short_key_id(const accepted_key& key);
/// Returns the command that removes this key.
std::string removal_command(const accepted_key& key);
/// Returns the warning about a key that someone has made whose own access ends.
std::string outliving_key_warning(const accepted_key& key);
/// Returns whether this may be the key that `custos init` of an earlier release has stored on the
/// first server. The list does not know where such a key is.
bool may_be_login_of_init(const accepted_key& key);
/// Returns the warning about a person's login that is or may be on a server that has left the site.
std::string stored_login_warning(const accepted_key& key);

} // namespace custos::coordinator
