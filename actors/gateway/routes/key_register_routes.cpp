// The routes of the register of keys.

#include "actors/audit/changes/logged_change.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"

namespace custos::gateway {

namespace {

callback<std::string> answer_register_document(const http::responder& respond) {
  return answer_with<std::string>(respond, [](const std::string& document) { return document; });
}

/// Returns a callback that answers, and first records the call as a change. The coordinator's
/// calls go to every node, and it has its own record of them.
callback<std::string> answer_register_change(const node_ports& ports, const routed_request& r,
                                             audit_record record, const http::responder& respond) {
  if (r.principal == audit::coordinator_actor)
    return answer_register_document(respond);
  r.records_itself();
  r.intends({record});
  return [&ports, record = std::move(record),
          answer = answer_register_document(respond)](result<std::string> done) {
    ports.audit(record.ended(done));
    answer(std::move(done));
  };
}

} // namespace

void node_api::add_key_register_routes() {
  const std::string path = keyprovider::register_path;
  add("GET", path, access::auditor, "One page of the register of keys",
      [this](routed_request& r, const http::responder& respond) -> result<void> {
        CUSTOS_TRY(const auto query, keyprovider::register_query_of(r.request.query));
        if (query.ciphertexts) {
          CUSTOS_TRY(const auto caller, caller_of(r.request, access::administrator));
          if (!may(caller.may, access::administrator)) {
            refuse(r.request, caller.name,
                   field_error(errc::forbidden, "ciphertexts", "expected the role administrator"),
                   respond);
            return {};
          }
        }
        ports_.key_register.list(query, answer_register_document(respond));
        return {};
      });
  add("DELETE", path + "/{id}", access::administrator,
      "Forgets a key and its ciphertexts; with ?host=, at that host only",
      [this](routed_request& r, const http::responder& respond) -> result<void> {
        if (!keyprovider::is_key_id(r.path.at("id")))
          return field_error(errc::invalid_argument, "id", "expected 32 hexadecimal digits");
        const auto given = r.request.query.find("host");
        const auto host = given == r.request.query.end() ? "" : given->second;
        audit::record_details details;
        if (!host.empty())
          details.add("host", boost::json::string(host), nullptr);
        const auto record = record_of(r, "cluster.forget_key", r.path.at("id"), "", details.text());
        ports_.key_register.forget(r.path.at("id"), host,
                                   answer_register_change(ports_, r, record, respond));
        return {};
      });
  add("POST", keyprovider::register_moves_path, access::administrator,
      "Moves the register's entries from the host in `from` to the host in `to`",
      [this](routed_request& r, const http::responder& respond) -> result<void> {
        auto wanted = protocol::decode<keyprovider::register_move>(
            json::parsed_object(r.request.body).value_or(boost::json::object()));
        if (!is_host_name(wanted.from) || !is_host_name(wanted.to) || wanted.from == wanted.to)
          return make_error(errc::invalid_argument,
                            R"(expected two different hosts in "from" and "to")");
        const auto record = record_of(
            r, "cluster.move_keys", wanted.from, "",
            audit::record_details()
                .add("host", boost::json::string(wanted.from), boost::json::string(wanted.to))
                .text());
        ports_.key_register.move(std::move(wanted),
                                 answer_register_change(ports_, r, record, respond));
        return {};
      });
  // The handler checks the caller, because nodes are not principals.
  add("POST", keyprovider::register_copies_path, access::open,
      "Receives entries from another node's register of keys",
      [this](routed_request& r, const http::responder& respond) -> result<void> {
        if (r.request.peer && !ports_.audit_copies.member_with(r.request.peer).empty())
          ports_.key_register.receive(std::move(r.request.body), answer_register_document(respond));
        else
          refuse(r.request, proved_name(r.request.peer, ports_.anchors, ports_.now()),
                 make_error(errc::forbidden, "expected a node of this cluster"), respond);
        return {};
      });
}

} // namespace custos::gateway
