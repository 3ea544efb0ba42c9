#pragma once
// Serves each connection on its own thread, where a conversation may wait for the agent.

#include "actors/integrations/conversation.hpp"
#include "adapters/files/descriptor.hpp"

#include <chrono>
#include <functional>

namespace custos::integrations {

using conversation_source = std::function<std::unique_ptr<conversation>()>;

/// Accepts connections until the process ends. At the limit, a new connection evicts the one that
/// has waited longest for its peer, starting with those that are not authenticated. It is closed if
/// all others are being served.
[[noreturn]] void serve_connections(const std::vector<files::descriptor>& listeners,
                                    std::size_t connections_max, const conversation_source& accept);

/// Takes no more calls, and returns when those in flight are answered or the time is over.
void finish_calls(std::chrono::seconds time_max);

} // namespace custos::integrations
