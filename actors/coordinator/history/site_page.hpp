#pragma once
// One page of the audit logs of the whole site, newest first.

#include "actors/audit/site/site_query.hpp"
#include "actors/coordinator/history/site_logs.hpp"

namespace custos::coordinator {

/// Returns {"records", "next", "logs", "gaps"}. The work for a page is limited, so a page may be
/// short and still have a `next`. `logs` must have found its chains.
later<boost::json::object> site_page(site_logs& logs, const audit::site_query& wanted);

} // namespace custos::coordinator
