#pragma once
// The OpenAPI document of the coordinator: made from its routes, with parameters and structures of
// the vcenter/trusted-infrastructure contract where a route serves an operation of it. Pure.

#include "actors/gateway/serving/router.hpp"

#include <string>
#include <string_view>

namespace custos::coordinator {

class operations;

/// The contract in contract.json, compiled in (cmake/contract.cpp.in).
std::string_view contract_text();

/// OpenAPI 3.1, JSON. Operations that the contract tells apart by `action` are one here, with a
/// parameter `action`; "x-custos-operations" names them all. With a `table`, a route that changes
/// something has the action of its audit records in "x-custos-audit-action".
std::string openapi_document(const gateway::router& routes, std::string_view contract,
                             const operations* table = nullptr);

} // namespace custos::coordinator
