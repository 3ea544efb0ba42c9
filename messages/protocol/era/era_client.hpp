#pragma once
// A client that never returns to an era that has ended.

#include "adapters/http/http.hpp"
#include "messages/protocol/era/era_memory.hpp"

namespace custos::protocol {

/// Returns the value of the era's header in an answer, or an empty text.
std::string_view era_header_of(const http::response& answer);

/// Returns a client that sends the proofs in `memory`, and learns those of each server. It fails
/// with errc::unavailable instead of returning the answer of an ended era. If a CA in
/// `nodes_ca_pem` has ended any era, it also refuses a node of an earlier release, which names
/// none.
std::shared_ptr<http::client> with_eras(std::shared_ptr<http::client> plain,
                                        std::shared_ptr<era_memory> memory,
                                        const std::string& nodes_ca_pem = {});

} // namespace custos::protocol
