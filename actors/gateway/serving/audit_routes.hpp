#pragma once
// Reading the audit log, at nodes and at the coordinator alike.

#include "actors/audit/reading.hpp"
#include "actors/gateway/serving/router.hpp"

#include <functional>
#include <string>

namespace custos::gateway {

/// The log of this process; answers are JSON documents, from a thread that may read files.
struct audit_source {
  std::function<void(audit::record_query, std::function<void(result<std::string>)>)> records;
  /// {"sequence":N,"checkpoint":JWS}: the last record, and the newest checkpoint.
  std::function<void(std::function<void(result<std::string>)>)> state;
};

/// Adds GET {base}/records and GET {base}/state. `refuse`: an error as this API answers it.
void add_audit_reads(router& to, const std::string& base, const audit_source& from,
                     std::function<http::response(const error&)> refuse);

} // namespace custos::gateway
