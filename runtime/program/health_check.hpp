#pragma once
// GET /healthz of a served port, for load balancers: whether requests are worth sending here.

#include "adapters/http/http.hpp"

#include <functional>

namespace custos::runtime {

/// Answers it to everybody, with 200 or 503 and no more: why not is for those who run the program
/// (ops_server.hpp). It is not on record. Everything else goes to `rest`.
http::handler with_health_check(std::function<bool()> serves, http::handler rest);

} // namespace custos::runtime
