#pragma once
// The answers of a node that has no leader, and so may lack the change that would let a host in.

#include "adapters/http/http.hpp"

namespace custos::gateway {

inline constexpr const char* unsure_header = "Custos-Unsure";

/// Marks a refusal as this node's own opinion, and as retryable. It does the same to the answer of
/// a rewrap, and notes in any other answer that the node may be behind. A quarantine, a denial and
/// a revocation stay final.
void mark_as_unsure(http::response& answer, bool is_rewrap);

/// Returns whether the answer has that mark, so that another node should be asked.
bool is_unsure(const http::response& answer);

/// Returns whether the answer has that mark or that note.
bool may_be_behind(const http::response& answer);

} // namespace custos::gateway
