#pragma once
// The place to which the servers copy their backups. Its credentials are stored sealed.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Returns the destination with its credentials. Fails if none of the coordinator's keys opens it.
result<boost::json::value> open_destination(const rooms& in);
/// Seals the destination with the newest key, as is needed after a rekey.
result<void> seal_destination_again(const rooms& in);

void add_destination_operations(operations& to, const rooms& in);

} // namespace custos::coordinator
