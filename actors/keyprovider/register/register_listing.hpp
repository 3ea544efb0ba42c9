#pragma once
// Answers queries about the register of keys. It is pure.

#include "actors/keyprovider/gate/gate.hpp"
#include "actors/keyprovider/register/register_table.hpp"
#include "messages/config.hpp"
#include "messages/protocol/keyprovider/register/own_keys.hpp"

namespace custos::keyprovider {

/// Returns one page of the entries that match, and totals over all pages. A page of large entries
/// has fewer than the query's limit.
register_page list_register(const register_table& table, const config_snapshot& config,
                            const register_query& query);

/// Returns the matching entries of the host that the token names.
own_keys find_own_keys(const register_table& table, const config_snapshot& config,
                       const token_facts& token, const own_key_query& query);

} // namespace custos::keyprovider
