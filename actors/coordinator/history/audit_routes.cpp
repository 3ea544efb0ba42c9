// What happened: the audit logs, the coordinator's own and those of nodes, and the event stream.

#include "actors/audit/copies.hpp"
#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/history/history_routes.hpp"
#include "actors/coordinator/people/stream_access.hpp"
#include "actors/coordinator/report/report_route.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <memory>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

/// What one node answered, beside its name. A node is asked, not trusted.
bj::object page_with_name(const target_outcome& o) {
  bj::object out{{"node", o.target}};
  const auto page = o.ok ? json::parse_any(o.body) : make_error(errc::unavailable, o.message);
  if (!page || !page->is_object()) {
    out["error"] = page ? "unexpected answer: expected records" : page.failure().message;
    return out;
  }
  for (const auto* member : {"records", "next", "more", "last"})
    if (const auto* const value = page->get_object().if_contains(member); value != nullptr)
      out[member] = *value;
  return out;
}

http::call call_for(const audit::record_query& query) {
  return {"GET", "/audit/v1/records" + audit::text_of(query)};
}

result<audit::record_query> audit_query_of(call& c) {
  return audit::query_of(c.request.query);
}

result<std::string> path_of_copy(const std::string& log, const std::string& copy) {
  CUSTOS_CHECK(audit::check_log_name(log));
  CUSTOS_CHECK(audit::copy_number_of(copy));
  return "/audit/v1/copies/" + log + "/" + copy;
}

/// Passes on what one node answers about the copies of other audit logs that it keeps.
void add_audit_copy_operations(operations& to, const rooms& in, const std::string& copies) {
  to.read({"GET", copies, "", p::read_audit, "The copies of other audit logs that one node keeps"},
          [&in](call& c) -> async<reply> {
            CUSTOS_CO_TRY(auto node, member_named(c.nodes.all(), c.at("member")));
            const http::call ask("GET", "/audit/v1/copies");
            CUSTOS_CO_TRY(auto list,
                          co_await in.calls.any(nullptr, std::vector<member>(1, node), ask));
            CUSTOS_CO_CHECK(audit::copy_list_of(list));
            co_return reply::json(std::move(list));
          });
  to.read({"GET", copies + "/{log}/{copy}/records", "", p::read_audit,
           "Records from one copy of an audit log"},
          audit_query_of, [&in](call& c, const audit::record_query& query) -> async<reply> {
            CUSTOS_CO_TRY(auto node, member_named(c.nodes.all(), c.at("member")));
            CUSTOS_CO_TRY(const auto path, path_of_copy(c.at("log"), c.at("copy")));
            const http::call ask("GET", path + "/records" + audit::text_of(query));
            CUSTOS_CO_TRY(auto page,
                          co_await in.calls.any(nullptr, std::vector<member>(1, node), ask));
            CUSTOS_CO_CHECK(audit::page_of(page));
            co_return reply::json(std::move(page));
          });
}

} // namespace

void add_audit_operations(operations& to, const rooms& in) {
  add_history_operations(to, in);
  add_report_operations(to, in);
  to.read({"GET", "/custos/v1/audit/records", "", p::read_audit,
           "Records from this server's audit log, in pages"},
          audit_query_of, [&in](call&, const audit::record_query& query) -> async<reply> {
            CUSTOS_CO_TRY(auto page, co_await own_audit_records(in, query));
            co_return reply::json(std::move(page));
          });
  to.read({"GET", "/custos/v1/audit/state", "", p::read_audit,
           "The last record's number and the newest signed checkpoint"},
          [&in](call&) -> async<reply> {
            CUSTOS_CO_TRY(auto state, co_await own_audit_state(in));
            co_return reply::json(std::move(state));
          });
  const std::string nodes = "/custos/v1/trust-authority-clusters/{cluster}/audit";
  to.read(
      {"GET", nodes + "/records", "", p::read_audit, "Records from the audit log of every node"},
      audit_query_of, [](call& c, const audit::record_query& query) -> async<reply> {
        bj::array pages;
        for (const auto& o : co_await c.nodes.ask_all(call_for(query)))
          pages.push_back(page_with_name(o));
        co_return bj::object{{"nodes", std::move(pages)}};
      });
  to.read({"GET", nodes + "/members/{member}/records", "", p::read_audit,
           "Records from the audit log of one node"},
          audit_query_of, [&in](call& c, const audit::record_query& query) -> async<reply> {
            CUSTOS_CO_TRY(auto node, member_named(c.nodes.all(), c.at("member")));
            CUSTOS_CO_TRY(auto page, co_await in.calls.any(nullptr, std::vector<member>(1, node),
                                                           call_for(query)));
            CUSTOS_CO_CHECK(audit::page_of(page));
            co_return reply::json(std::move(page));
          });
  add_audit_copy_operations(to, in, nodes + "/members/{member}/copies");
  to.read({"GET", "/custos/v1/events", "", p::read_audit,
           "Streams the site's events as server-sent events"},
          [&in](call& c) -> async<reply> {
            const auto given = c.request.query.find("follow");
            const bool follow = given == c.request.query.end() || given->second == "true";
            if (!follow && given->second != "false")
              co_return field_error(errc::invalid_argument, "follow", "expected true or false");
            const auto access =
                std::make_shared<stream_access>(c.request, p::read_audit, in.anchors, in.access);
            const auto has_access = [access, now = in.now] { return access->holds(now()); };
            const auto last_id = c.request.header_value("Last-Event-ID");
            CUSTOS_CO_TRY(auto stream, in.events->hub().read(last_id, follow, has_access));
            co_return reply(std::move(stream));
          });
}

} // namespace custos::coordinator
