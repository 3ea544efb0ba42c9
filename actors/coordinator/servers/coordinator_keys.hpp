#pragma once
// The rights that come with a coordinator's client key, and how they end.

#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"

namespace custos::coordinator {

/// Returns the member of the group whose key the TLS handshake has proved. Fails for anyone else.
result<group_coordinator> calling_coordinator(const rooms& in, const crypto::certificate& peer);

/// Fails unless the caller's certificate allows it to join the group.
async<> check_joining_key(const rooms& in, const call& c);

/// Withdraws the key of a coordinator that leaves the group, and the logins on its server.
/// Returns a warning for each part that is still accepted somewhere. Fails if the store does.
async<std::vector<std::string>> withdraw_coordinator(const rooms& in, call& c,
                                                     group_coordinator leaving);

/// Withdraws the keys and the logins that lie on servers outside the group, as after a
/// recovery. Its answer warns of what remains. The caller needs the key of a coordinator.
async<reply> withdraw_lost_servers(const rooms& in, call& c);

/// Returns the warning that a login has ended because it was stored on a server that is gone.
std::string ended_login_warning(const accepted_key& key);

/// Returns the servers that stored the recovery secret when they left the site.
std::vector<std::string> removed_secret_holders(const rooms& in);

/// Issues a login for root on the server whose coordinator key the caller holds, in place of the
/// last one. Fails for any other caller.
async<reply> log_in_locally(const rooms& in, call& c);

} // namespace custos::coordinator
