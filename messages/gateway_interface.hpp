#pragma once
// The typed interface of a node's gateway actor.

#include "messages/gateway.hpp"
#include "messages/type_ids.hpp"

namespace custos {

/// Owns a node's listeners, and makes the requests to other actors that their callers need. Send it
/// open_listeners, begin_serving, drain and an exit message, in this order. The first two fail with
/// errc::internal if they come out of order.
using gateway_api = caf::typed_actor<
    /// Fails if a listener cannot be opened. Neither of them is open then.
    caf::replies_to<open_listeners>::with<listeners_opened>,
    caf::replies_to<begin_serving>::with<serving_begun>,
    /// Fails if a listener cannot use the certificate. That listener keeps the one that it has.
    caf::replies_to<replace_certificate>::with<certificate_replaced>,
    /// Answers when the connections have ended or their time is over. Calls are served meanwhile.
    caf::replies_to<drain>::with<drained>,
    /// The answer goes to the call's own callback, because the sender is not an actor.
    caf::reacts_to<route_call>,
    /// These are its own timers.
    caf::reacts_to<tick>, caf::reacts_to<certificate_check_due>, caf::reacts_to<drain_check_due>>;

} // namespace custos
