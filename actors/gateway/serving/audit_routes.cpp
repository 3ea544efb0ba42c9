#include "actors/gateway/serving/audit_routes.hpp"

#include "actors/gateway/serving/answers.hpp"

namespace custos::gateway {

void add_audit_reads(router& to, const std::string& base, const audit_source& from,
                     std::function<http::response(const error&)> refuse) {
  const auto answer = [refuse](const http::responder& respond) {
    return [refuse, respond](result<std::string> document) {
      respond(document ? text_answer(*std::move(document)) : refuse(document.failure()));
    };
  };
  to.add({"GET", base + "/records", access::auditor,
          "Records from this server's audit log, in pages",
          [from, refuse, answer](routed_request&& r, const http::responder& respond) {
            auto query = audit::query_of(r.request.query);
            if (!query)
              return respond(refuse(query.failure()));
            from.records(*std::move(query), answer(respond));
          }});
  to.add({"GET", base + "/state", access::auditor,
          "The last record's number and the newest signed checkpoint",
          [from, answer](routed_request&&, const http::responder& respond) {
            from.state(answer(respond));
          }});
}

} // namespace custos::gateway
