#pragma once
// Earlier releases gave coordinators client certificates that expire, and did not record their
// keys.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Returns the undated successor of a client certificate. Fails if no node issues one.
async<crypto::certificate> ask_for_successor(const rooms& in, crypto::certificate dated);

/// Withdraws the dated certificates of all coordinators that are not in the group. Earlier releases
/// did not record their keys. Fails if the key of a member is unknown.
async<reply> withdraw_old_keys(const rooms& in, call& c);

} // namespace custos::coordinator
