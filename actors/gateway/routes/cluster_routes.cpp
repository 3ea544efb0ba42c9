// Routes of the node API about the cluster: its members, certificates and data key.

#include "actors/audit/changes/logged_change.hpp"
#include "actors/audit/config_change.hpp"
#include "actors/audit/strangers.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "actors/gateway/serving/log_move.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/json/json.hpp"
#include "messages/clock.hpp"
#include "messages/protocol/cluster_report.hpp"
#include "messages/protocol/join_token.hpp"
#include "messages/protocol/key_list.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

constexpr std::int64_t join_token_life_s_max = 24 * 3600;

protocol::reported_node report_of_member(const cluster_member_status& m) {
  return {.node = m.node,
          .id = m.id,
          .role = m.role,
          .address = m.address,
          .link = m.link,
          .applied_index = m.applied,
          .lag = m.lag,
          .revision = m.revision,
          .version = m.version,
          .problem = m.problem,
          .url = m.url,
          .common_version_newest = m.common_version_newest,
          .clock_ahead_ms = m.clock_ahead_ms,
          .heard_ms_ago = m.heard_ms_ago,
          .certificate_expires = m.certificate_expires};
}

protocol::cluster_report report_of_cluster(const cluster_status& s) {
  protocol::cluster_report out;
  out.cluster_id = s.cluster_id;
  out.cluster_name = s.cluster_name;
  out.node = s.node;
  out.id = s.id;
  out.role = s.role;
  out.leader = s.leader;
  out.term = s.term;
  out.committed_index = s.committed;
  out.applied_index = s.applied;
  out.revision = s.revision;
  out.fingerprint = s.fingerprint;
  out.state_hash = s.state_hash;
  out.version = s.version;
  out.common_version = s.common_version;
  out.problem = s.problem;
  out.log = s.log_era % 2 == 1 ? "etcd" : "embedded";
  out.log_moves = s.log_era;
  out.log_problem = s.log_problem;
  for (const auto& m : s.members)
    out.members.push_back(report_of_member(m));
  return out;
}

/// Returns the detail for the record of a join. Fails if the request cannot be read.
result<std::string> detail_of_join(std::string_view request) {
  constexpr std::size_t secret_chars_max = 64;
  CUSTOS_TRY(auto body, json::parse_secret_object(request, admin_body_bytes_max));
  CUSTOS_TRY(const auto text, body.secret_string("secret", secret_chars_max));
  CUSTOS_TRY(const auto secret, crypto::secret_from_base64url(text));
  CUSTOS_TRY(const auto node, body.string("node_name", object_name_bytes_max));
  return audit::record_details()
      .add("node", nullptr, bj::string(node))
      .add("token", nullptr, bj::string(protocol::join_token_id(secret.reveal_secret())))
      .text();
}

async<http::response> join_node(const node_ports& ports, const routed_request& r) {
  auto record = record_of(r, "cluster.join");
  const auto detail = detail_of_join(r.request.body.view());
  if (detail) {
    record.detail = *detail;
    r.intends({record});
  }
  auto answer = co_await ports.cluster->join(r.request.body.view(),
                                             r.request.query.contains("check-address"));
  if (answer)
    record.actor = "new-server"; // It has proved that it has a token.
  ports.audit(record.ended(answer));
  if (!answer)
    co_return answer.failure();
  co_return text_answer(*std::move(answer));
}

async<http::response> issue_node_token(const node_ports& ports, const routed_request& r) {
  if (r.is_locked)
    co_return protocol::needs_code();
  CUSTOS_CO_TRY(auto body, json::parse_object(r.request.body, admin_body_bytes_max));
  CUSTOS_CO_TRY(const auto life_s, body.integer("life_s", 1, join_token_life_s_max));
  CUSTOS_CO_TRY(const auto url, body.string("url", 512));
  CUSTOS_CO_CHECK(body.finish());
  r.records_itself();
  const auto token = ports.keys->new_join_token(static_cast<std::uint32_t>(life_s), url,
                                                audit::person_of_actor(r.principal));
  auto record = record_of(r, "cluster.token").ended(token);
  if (const auto parts = token ? protocol::parse_join_token(*token) : token.failure())
    record.detail = audit::record_details()
                        .add("token", nullptr,
                             bj::string(protocol::join_token_id(parts->secret.reveal_secret())))
                        .add("expires", nullptr, bj::string(timestamp(ports.now() + life_s)))
                        .text();
  ports.audit(std::move(record));
  if (!token)
    co_return token.failure();
  co_return json_answer(bj::object{{"token", *token}}, 201);
}

async<http::response> revoke_node_token(const node_ports& ports, const routed_request& r) {
  const auto& id = r.path.at("token");
  CUSTOS_CO_CHECK(ports.keys->revoke_join_token(id));
  r.records_itself();
  ports.audit(record_of(r, "cluster.revoke_token", id, "ok"));
  co_return json_answer(bj::object{{"revoked", id}});
}

async<http::response> certify_person(const node_ports& ports, const routed_request& r) {
  if (r.is_locked)
    co_return protocol::needs_code();
  CUSTOS_CO_TRY(auto body, json::parse_object(r.request.body, admin_body_bytes_max));
  CUSTOS_CO_TRY(const auto csr, body.string("csr", 16384));
  CUSTOS_CO_TRY(const auto name, body.string("name", object_name_bytes_max));
  CUSTOS_CO_CHECK(body.finish());
  CUSTOS_CO_TRY(const auto whom, on_behalf_of(r.request));
  const bool is_for_other = r.principal == audit::coordinator_actor && !whom.name.empty();
  const auto by = is_for_other ? audit::actor_of_person(whom.name) : r.principal;
  r.records_itself();
  auto record = record_of(r, "cluster.certificate", name);
  r.intends({record});
  const auto pem = co_await ports.keys->issue_certificate(csr, name, by);
  record = record.ended(pem);
  if (const auto issued = pem ? crypto::certificate_from_pem(as_bytes(*pem)) : pem.failure())
    record.detail = audit::record_details()
                        .add("key_id", nullptr, bj::string(protocol::key_id_of(*issued)))
                        .text();
  ports.audit(std::move(record));
  if (!pem)
    co_return pem.failure();
  co_return json_answer(bj::object{{"certificate", *pem}}, 201);
}

async<http::response> show_cluster(const node_ports& ports, const routed_request&) {
  CUSTOS_CO_TRY(const auto status, co_await ports.cluster->status());
  auto out = report_of_cluster(status);
  const auto share = ports.disk_free();
  if (ports.audit_writable && !ports.audit_writable())
    out.serving_problem =
        "it cannot write its audit log, so it releases no keys. Check whether its disk is full";
  else if (ports.is_behind())
    out.serving_problem = "it lacks recent changes, so it sends hosts to other nodes";
  else if (share && *share <= 0)
    out.serving_problem = "its disk is full. Delete files, or run `custos audit archive`";
  if (share)
    out.disk_free_percent = static_cast<std::int64_t>(*share * 100);
  out.node_key_file = ports.node_key_file;
  out.last_backup = ports.last_backup();
  out.last_stored_backup = ports.last_stored_backup();
  out.unreported_night = ports.unreported_night();
  if (auto missing = ports.not_in_backup(); !missing.empty())
    out.not_in_backup = std::move(missing);
  const auto era = ports.era();
  if (era.facts.number != 0)
    out.era = era.facts.number;
  if (!era.facts.ended.empty())
    out.ended_eras = era.facts.ended;
  if (!era.rivals.empty())
    out.rival_eras.emplace(era.rivals.begin(), era.rivals.end());
  if (era.has_ended) {
    out.has_ended_era = true;
    out.problem = ports.cluster->out_of_service().value_or(error()).message;
  }
  out.time = ports.now();
  out.data_keys = ports.data_key_ids();
  co_return json_answer(protocol::encode(out));
}

/// Runs `change`, records its outcome as `action` on `node`, and answers with the cluster's status.
async<http::response> change_cluster(const node_ports& ports, const routed_request& r,
                                     const char* action, std::string node,
                                     async<cluster_status> change) {
  r.records_itself();
  const auto status = co_await std::move(change);
  ports.audit(record_of(r, action, node).ended(status));
  if (!status)
    co_return status.failure();
  co_return json_answer(protocol::encode(report_of_cluster(*status)));
}

async<http::response> end_rival_era(const node_ports& ports, const routed_request& r) {
  if (r.is_locked)
    co_return protocol::needs_code();
  const auto& id = r.path.at("id");
  r.records_itself();
  const auto record = record_of(r, "cluster.end_era", id);
  r.intends({record});
  const auto ended = ports.end_era(id);
  ports.audit(record.ended(ended));
  CUSTOS_CO_CHECK(ended);
  co_return json_answer(bj::object{{"ended", id}});
}

/// The removal of a node that is no member succeeds, but its record does not show a change.
async<http::response> remove_node(const node_ports& ports, const routed_request& r) {
  const auto& node = r.path.at("node");
  const await_configuration everything{.linearizable = true};
  const auto current = co_await ports.call<config_status>(everything);
  const auto before = co_await ports.cluster->status();
  if (!current || !before || !is_object_name(node) ||
      std::ranges::count(before->members, node, &cluster_member_status::node) != 0)
    co_return co_await change_cluster(ports, r, "cluster.remove", node,
                                      ports.cluster->remove(node));
  r.records_itself();
  ports.audit(record_of(r, "cluster.remove", node, "not-found"));
  co_return json_answer(protocol::encode(report_of_cluster(*before)));
}

async<http::response> transfer_lead(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(auto body, json::parse_object(r.request.body, admin_body_bytes_max));
  CUSTOS_CO_TRY(const auto to, body.string("to", object_name_bytes_max));
  CUSTOS_CO_CHECK(body.finish());
  co_return co_await change_cluster(ports, r, "cluster.transfer", to, ports.cluster->transfer(to));
}

async<http::response> move_log(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto asked, read_log_move(r.request.body));
  const auto* const action = asked.only_checks     ? "cluster.check_log"
                             : asked.move.recovers ? "cluster.recover_log"
                                                   : "cluster.move_log";
  const auto* const target = asked.move.to_etcd ? "etcd" : "embedded";
  co_return co_await change_cluster(ports, r, action, target,
                                    ports.cluster->move_log(asked.move, asked.only_checks));
}

async<http::response> rotate_data_key(const node_ports& ports, const routed_request& r) {
  r.records_itself();
  const auto made = co_await ports.cluster->rotate_data_key();
  ports.audit(record_of(r, "cluster.rotate_data_key", made ? *made : "").ended(made));
  if (!made)
    co_return made.failure();
  co_return json_answer(bj::object{{"data_key", *made}}, 201);
}

} // namespace

void node_api::add_cluster_routes() {
  add_async("POST", "/cluster/v1/tokens", access::administrator,
            "Creates a one-time token with which a node joins", issue_node_token);
  add("GET", "/cluster/v1/tokens", access::auditor,
      "The join tokens of this node that can still be used, without their secrets",
      [this](const routed_request&) -> result<http::response> {
        CUSTOS_TRY(const auto tokens, ports_.keys->join_tokens());
        bj::array list;
        for (const auto& [id, expires] : tokens)
          list.push_back(bj::object{{"id", id}, {"expires", expires}});
        return json_answer(bj::object{{"tokens", std::move(list)}});
      });
  add_async("DELETE", "/cluster/v1/tokens/{token}", access::administrator, "Revokes a join token",
            revoke_node_token);
  add_async("POST", "/cluster/v1/join", access::open,
            "Gives a new node its identity in exchange for a join token", join_node);
  add_async("POST", "/cluster/v1/certificates", access::administrator,
            "Issues a client certificate for a CSR", certify_person);
}

void node_api::add_membership_routes() {
  add_async("GET", std::string(cluster_status_pattern), access::auditor,
            "The cluster as this node sees it", show_cluster);
  add_async("DELETE", "/cluster/v1/members/{node}", access::administrator,
            "Removes a node from the cluster, which then refuses its certificate", remove_node);
  add_async("DELETE", "/cluster/v1/eras/{id}", access::administrator,
            "Ends another era of the site, whose servers stop when they learn of it",
            end_rival_era);
  add_async("POST", "/cluster/v1/leave", access::administrator,
            "Removes this node from the cluster",
            [](const node_ports& ports, const routed_request& r) {
              return change_cluster(ports, r, "cluster.leave", ports.node,
                                    ports.cluster->remove(ports.node));
            });
  add_async("POST", "/cluster/v1/transfer", access::administrator, "Makes another node the leader",
            transfer_lead);
  add_async("POST", "/cluster/v1/log", access::administrator,
            "Begins to move the replicated log to etcd, or back into the nodes", move_log);
  add_async("POST", "/cluster/v1/certificate/renew", access::administrator,
            "Replaces this node's key and certificate without a restart",
            [](const node_ports& ports, const routed_request& r) {
              return change_cluster(ports, r, "cluster.renew", ports.node,
                                    ports.cluster->renew_certificate());
            });
  add_async("POST", "/cluster/v1/data-key/rotate", access::administrator,
            "Creates a new data key for the cluster, and seals every secret again with it",
            rotate_data_key);
}

} // namespace custos::gateway
