#pragma once
// The routes that show, approve and reject a host's waiting boot, and withdraw an approval.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Adds these routes below `host`, the path of one host at a trust authority.
void add_approval_operations(operations& to, const rooms& in, const std::string& host);

/// Lets the host of the call attest at once, and adds the outcome to `answer`, a
/// protocol::approval.
later<void> attest_now(const rooms& in, const call& c, boost::json::object& answer);

} // namespace custos::coordinator
