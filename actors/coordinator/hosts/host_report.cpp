#include "actors/coordinator/hosts/host_report.hpp"

#include "adapters/json/json.hpp"
#include "messages/protocol/checked_document.hpp"
#include "messages/protocol/host_report.hpp"

#include <boost/json.hpp>
#include <cstdint>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr protocol::document_limits host_report_limits{
    .text_bytes_max = host_report_bytes_max,
    .elements_max = rewrap_problems_max,
    .time_s_max = 253'402'300'799, // the end of the year 9999
    .kept_bytes_max = reported_text_bytes_max};

} // namespace

bool is_agent_state(std::string_view state) {
  return state == "unconfigured" || state == "attesting" || state == "attested" ||
         state == "failed";
}

result<bj::object> read_host_report(std::string_view body) {
  CUSTOS_TRY(auto document, json::parse_object(body, host_report_bytes_max));
  CUSTOS_TRY(auto report,
             protocol::checked<protocol::host_report>(std::move(document), host_report_limits));
  if (!is_agent_state(protocol::member_in<&protocol::host_report::state>(report).value_or("")))
    return field_error(errc::invalid_argument, "/state",
                       "expected unconfigured, attesting, attested or failed");
  return report;
}

} // namespace custos::coordinator
