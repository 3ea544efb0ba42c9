// The routes with which a node keeps copies of the audit logs of other nodes and of coordinators.

#include "actors/audit/copies.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/serving/call_record.hpp"

namespace custos::gateway {

namespace {

/// Returns the number in the query, or 0 if the sender only asks for its copies.
result<std::uint32_t> copy_named_by(const http::request& request) {
  if (request.query.empty() && request.body.empty())
    return std::uint32_t{0};
  const auto found = request.query.find("copy");
  return audit::copy_number_of(found == request.query.end() ? "" : found->second);
}

callback<std::string> answer_document(const http::responder& respond) {
  return answer_with<std::string>(respond, [](const std::string& document) { return document; });
}

} // namespace

result<std::string> node_api::log_of_sender(const http::request& request) const {
  if (request.peer)
    if (auto member = ports_.audit_copies.member_with(request.peer); !member.empty())
      return member;
  CUSTOS_TRY(const auto caller, caller_of(request, access::administrator));
  if (!may(caller.may, access::administrator))
    return make_error(errc::forbidden, "expected a node of this cluster, or an administrator");
  return std::string(audit::coordinator_log_prefix) + caller.name;
}

void node_api::add_audit_copy_routes() {
  // The handler judges the caller, because nodes are not principals. Accepted calls are not
  // audited: each record of them would have to be copied in turn.
  add("POST", "/audit/v1/copies", access::open,
      "Lets a node or coordinator append to a copy of its audit log, or list its copies",
      [this](routed_request& r, const http::responder& respond) -> result<void> {
        auto log = log_of_sender(r.request);
        if (!log) {
          refuse(r.request, proved_name(r.request.peer, ports_.anchors, ports_.now()),
                 log.failure(), respond);
          return {};
        }
        CUSTOS_TRY(const auto copy, copy_named_by(r.request));
        if (copy == 0)
          ports_.audit_copies.list(*std::move(log), answer_document(respond));
        else
          ports_.audit_copies.append(*std::move(log), copy, r.request.query.contains("continues"),
                                     std::move(r.request.body), answer_document(respond));
        return {};
      });
  add("GET", "/audit/v1/copies", access::auditor,
      "The copies of other audit logs that this node keeps",
      [this](routed_request&, const http::responder& respond) {
        ports_.audit_copies.list("", answer_document(respond));
      });
  add("GET", "/audit/v1/copies/{log}/{copy}/records", access::auditor,
      "Records from one copy of an audit log",
      [this](routed_request& r, const http::responder& respond) -> result<void> {
        CUSTOS_TRY(const auto copy, audit::copy_number_of(r.path.at("copy")));
        CUSTOS_TRY(auto query, audit::query_of(r.request.query));
        ports_.audit_copies.records(r.path.at("log"), copy, std::move(query),
                                    answer_document(respond));
        return {};
      });
}

} // namespace custos::gateway
