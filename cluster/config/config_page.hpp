#pragma once
// The documents of one kind, all of them or a page. Pure.

#include "cluster/config/config_state.hpp"

namespace custos::cluster {

/// What the documents of a page come to at most, unless its first one alone is larger: with names
/// and brackets around them an answer still fits where 8 MiB do.
inline constexpr std::size_t page_bytes_max = 4U << 20U;

/// By name.
config_documents documents_of(const config_state& state, const list_config_objects& wanted);

} // namespace custos::cluster
