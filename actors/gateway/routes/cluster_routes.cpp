// Routes of the node API about the cluster: its members, certificates and data key.

#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "adapters/json/json.hpp"

#include <boost/json.hpp>
#include <functional>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

constexpr std::int64_t join_token_life_s_max = 24 * 3600;

bj::object member_object(const cluster_member_status& m) {
  bj::object out{{"node", m.node},       {"id", m.id},
                 {"role", m.role},       {"address", m.address},
                 {"link", m.link},       {"applied_index", m.applied},
                 {"lag", m.lag},         {"revision", m.revision},
                 {"version", m.version}, {"problem", m.problem}};
  if (!m.url.empty())
    out["url"] = m.url;
  out["common_version_newest"] = m.common_version_newest;
  if (m.clock_ahead_ms)
    out["clock_ahead_ms"] = *m.clock_ahead_ms;
  if (m.heard_ms_ago)
    out["heard_ms_ago"] = *m.heard_ms_ago;
  if (m.certificate_expires != 0)
    out["certificate_expires"] = m.certificate_expires;
  return out;
}

bj::object shown(const cluster_status& s) {
  bj::array members;
  for (const auto& m : s.members)
    members.push_back(member_object(m));
  return bj::object{{"cluster_id", s.cluster_id},
                    {"cluster_name", s.cluster_name},
                    {"node", s.node},
                    {"id", s.id},
                    {"role", s.role},
                    {"leader", s.leader},
                    {"term", s.term},
                    {"committed_index", s.committed},
                    {"applied_index", s.applied},
                    {"revision", s.revision},
                    {"fingerprint", s.fingerprint},
                    {"state_hash", s.state_hash},
                    {"version", s.version},
                    {"common_version", s.common_version},
                    {"problem", s.problem},
                    {"members", std::move(members)}};
}

http::response cluster_answer(const cluster_status& s) {
  return json_answer(shown(s));
}

} // namespace

void node_api::add_cluster_routes() {
  add("POST", "/cluster/v1/tokens", access::administrator,
      "A one-time token with which a node joins",
      [this](const routed_request& r) -> result<http::response> {
        CUSTOS_TRY(auto body, json::parse_object(r.request.body, admin_body_bytes_max));
        CUSTOS_TRY(const auto life_s, body.integer("life_s", 1, join_token_life_s_max));
        CUSTOS_TRY(const auto url, body.string("url", 512));
        CUSTOS_CHECK(body.finish());
        ports_.audit(record_of(r, "cluster.token", "", "asked", std::to_string(life_s) + " s"));
        CUSTOS_TRY(const auto token,
                   ports_.keys->new_join_token(static_cast<std::uint32_t>(life_s), url));
        return json_answer(bj::object{{"token", token}}, 201);
      });
  add("POST", "/cluster/v1/join", access::open,
      "A new node proves its join token and gets its identity",
      [this](const routed_request& r, const http::responder& respond) {
        ports_.cluster->join(
            std::string(r.request.body.view()),
            on_record<std::string>(record_of(r, "cluster.join"), respond, std::identity{}));
      });
  add("POST", "/cluster/v1/certificates", access::administrator,
      "Issues a client certificate for a CSR",
      [this](const routed_request& r) -> result<http::response> {
        CUSTOS_TRY(auto body, json::parse_object(r.request.body, admin_body_bytes_max));
        CUSTOS_TRY(const auto csr, body.string("csr", 16384));
        CUSTOS_TRY(const auto name, body.string("name", object_name_bytes_max));
        CUSTOS_CHECK(body.finish());
        ports_.audit(record_of(r, "cluster.certificate", name, "asked"));
        CUSTOS_TRY(const auto pem, ports_.keys->issue_certificate(csr, name));
        return json_answer(bj::object{{"certificate", pem}}, 201);
      });
}

void node_api::add_membership_routes() {
  add("GET", std::string(cluster_status_pattern), access::auditor,
      "The cluster as this node sees it",
      [this](const routed_request&, const http::responder& respond) {
        ports_.cluster->status(answer_with<cluster_status>(respond, [this](const auto& s) {
          auto told = shown(s);
          if (const auto at = ports_.last_backup(); at != 0)
            told["last_backup"] = at;
          return json_answer(told);
        }));
      });
  const auto done = [this](const char* action, const std::string& node, const routed_request& r,
                           const http::responder& respond) {
    r.records_itself();
    return on_record<cluster_status>(record_of(r, action, node), respond, cluster_answer);
  };
  add("DELETE", "/cluster/v1/members/{node}", access::administrator,
      "Removes a node from the cluster; its certificate is worth nothing any more",
      [this, done](const routed_request& r, const http::responder& respond) {
        const auto& node = r.path.at("node");
        ports_.cluster->remove(node, done("cluster.remove", node, r, respond));
      });
  add("POST", "/cluster/v1/leave", access::administrator, "This node leaves the cluster",
      [this, done](const routed_request& r, const http::responder& respond) {
        ports_.cluster->remove(ports_.node, done("cluster.leave", ports_.node, r, respond));
      });
  add("POST", "/cluster/v1/transfer", access::administrator, "Another node becomes the leader",
      [this, done](const routed_request& r, const http::responder& respond) -> result<void> {
        CUSTOS_TRY(auto body, json::parse_object(r.request.body, admin_body_bytes_max));
        CUSTOS_TRY(const auto to, body.string("to", object_name_bytes_max));
        CUSTOS_CHECK(body.finish());
        ports_.cluster->transfer(to, done("cluster.transfer", to, r, respond));
        return {};
      });
  add("POST", "/cluster/v1/certificate/renew", access::administrator,
      "A new key and certificate for this node, without restart",
      [this, done](const routed_request& r, const http::responder& respond) {
        ports_.cluster->renew_certificate(done("cluster.renew", ports_.node, r, respond));
      });
  add("POST", "/cluster/v1/data-key/rotate", access::administrator,
      "Makes a new data key for the cluster, under which every secret is then sealed anew",
      [this](const routed_request& r, const http::responder& respond) {
        r.records_itself();
        ports_.cluster->rotate_data_key(on_record<std::string>(
            record_of(r, "cluster.rotate_data_key"), respond,
            [](const std::string& made) {
              return json_answer(bj::object{{"data_key", made}}, 201);
            },
            [](const auto& made, audit_record& record) {
              if (made)
                record.object = *made;
            }));
      });
}

} // namespace custos::gateway
