#pragma once
// Answers queries about the register of keys. It is pure.

#include "actors/keyprovider/register/register_table.hpp"
#include "messages/config.hpp"

namespace custos::keyprovider {

/// Returns one page of the entries that match, and totals over all pages. A page of large entries
/// has fewer than the query's limit.
register_page list_register(const register_table& table, const config_snapshot& config,
                            const register_query& query);

} // namespace custos::keyprovider
