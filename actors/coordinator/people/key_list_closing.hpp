#pragma once
// An open list of accepted keys closes by itself, once everybody has had time to use their login
// (docs/decisions/0065). These functions must run on the coordinator actor.

#include "actors/coordinator/rooms.hpp"
#include "messages/protocol/key_list.hpp"

#include <cstdint>
#include <string>

namespace custos::coordinator {

inline constexpr std::int64_t open_key_list_days = 30;

/// Returns when the list is due to close, in unix seconds, or 0 if it is not open. The period
/// starts with the first call that finds it open. Fails if the store does.
result<std::int64_t> schedule_closing(const rooms& in, const std::string& cluster,
                                      const protocol::key_list& list);

/// Closes each list that is due, unless that would leave a coordinator or all administrators
/// without a key. A failure is left to the next round.
later<void> close_due_key_lists(const rooms& in);

} // namespace custos::coordinator
