// Trust authority clusters as wholes: whether they serve hosts, who belongs to them, and whether
// all nodes have what was configured.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/filter.hpp"
#include "actors/coordinator/fan_out/answered_document.hpp"
#include "actors/coordinator/impact/dependents.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/status/service_health.hpp"
#include "adapters/json/json.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/cluster_report.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <map>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

constexpr std::size_t state_body_bytes_max = 4096;

/// ti:TrustAuthorityClusters.UpdateSpec; nothing: nothing changes.
result<std::optional<bool>> wanted_state(const call& c) {
  CUSTOS_TRY(auto spec, json::parse_object(c.request.body, state_body_bytes_max));
  CUSTOS_TRY(const auto state, spec.optional_string("state", 16));
  CUSTOS_CHECK(spec.finish());
  if (!state)
    return std::optional<bool>();
  if (*state != "ENABLE" && *state != "DISABLE")
    return field_error(errc::invalid_argument, "/state", "expected ENABLE or DISABLE");
  return std::optional(*state == "ENABLE");
}

bj::object cluster_summary(const std::string& cluster, const result<bool>& enabled) {
  bj::object out{{"cluster", cluster}, {"state", enabled && *enabled ? "ENABLE" : "DISABLE"}};
  if (!enabled)
    out["custos_problem"] = enabled.failure().message; // it serves nobody, whatever its state is
  return out;
}

struct cluster_filter {
  wanted_set clusters, states;
};

result<cluster_filter> cluster_filter_of(const call& c) {
  CUSTOS_CHECK(check_parameters(c.request, {"cluster", "state"}));
  cluster_filter out;
  CUSTOS_TRY(out.clusters, wanted_in(c.request, "cluster"));
  CUSTOS_TRY(out.states, wanted_in(c.request, "state", {"ENABLE", "DISABLE"}));
  return out;
}

async<reply> list_clusters(const rooms& in, const cluster_filter& wanted) {
  std::vector<std::string> ids;
  std::vector<later<result<bool>>> asked;
  for (auto& id : in.authorities.ids())
    if (wanted.clusters.takes(id)) {
      asked.push_back(in.authorities.is_enabled(nullptr, id));
      ids.push_back(std::move(id));
    }
  const auto enabled = co_await together(std::move(asked));
  bj::array out;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    auto one = cluster_summary(ids[i], enabled[i]);
    if (wanted.states.takes(std::string_view(one.at("state").as_string())))
      out.push_back(std::move(one));
  }
  co_return out;
}

/// When the certificate of each node ends, as it says itself or others see it; the next one first.
async<reply> list_node_certificates(call& c) {
  const auto said = co_await c.nodes.ask_all({"GET", "/cluster/v1/status"});
  if (auto failed = failure_of(said); failed && std::ranges::none_of(said, &target_outcome::ok))
    co_return *std::move(failed);
  std::map<std::string, std::int64_t> ends;
  for (const auto& one : said)
    if (const auto status = answered_document<protocol::cluster_report>(one))
      for (const auto& member : status->members)
        if (member.certificate_expires != 0)
          ends[member.node] = member.certificate_expires;
  std::vector<std::pair<std::int64_t, std::string>> sorted;
  for (const auto& [node, end] : ends)
    sorted.emplace_back(end, node);
  std::ranges::sort(sorted);
  bj::array out;
  for (const auto& [end, node] : sorted)
    out.push_back(bj::object{{"node", node}, {"expires", timestamp(end)}});
  co_return out;
}

/// Health of one of the services of a cluster, as all its nodes say.
void add_service_status(operations& to, const rooms& in, row about, std::string node_path) {
  to.read(std::move(about), [&in, node_path](call& c) -> async<reply> {
    // First who belongs to the cluster: a node that was taken out is not missed.
    const auto cluster = c.at("cluster");
    co_await in.authorities.look_at(c.run, cluster);
    co_return service_status_of(
        co_await in.calls.all(c.run, in.known->members(cluster), {"GET", node_path}));
  });
}

async<reply> tell_served_hosts(call& c, const std::optional<bool>& state) {
  CUSTOS_CO_TRY(auto stored, co_await c.nodes.read_if_there("settings", "settings"));
  cluster::editable<attestation_settings> settings(std::move(stored));
  if (state)
    settings->services_enabled = *state;
  const protocol::config_write write{object_kind::settings, "settings",
                                     boost::json::serialize(settings.document())};
  const dependence words{"gets keys from this cluster", "get keys from this cluster",
                         "While it is disabled, nobody does."};
  CUSTOS_CO_TRY(const auto out, co_await dependents_of(c.nodes, write, words));
  co_return out;
}

} // namespace

void add_authority_cluster_operations(operations& to, const rooms& in) {
  const std::string clusters = "/vcenter/trusted-infrastructure/trust-authority-clusters";
  to.read({"GET", clusters, "", p::read_trusted_hosts,
           "All trust authority clusters, and whether they serve hosts"},
          cluster_filter_of,
          [&in](call&, const cluster_filter& wanted) { return list_clusters(in, wanted); });
  to.read({"GET", clusters + "/{cluster}", "", p::read_trusted_hosts,
           "Whether a trust authority cluster serves hosts"},
          [&in](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto cluster,
                          in.known->cluster(c.at("cluster"), cluster_type::trust_authority));
            CUSTOS_CO_TRY(const auto enabled,
                          co_await in.authorities.is_enabled(nullptr, cluster.id));
            co_return cluster_summary(cluster.id, enabled);
          });
  const auto read_wanted_state = [&in](call& c) -> result<std::optional<bool>> {
    CUSTOS_TRY(c.nodes, in.authorities.nodes_of(c.at("cluster")));
    return wanted_state(c);
  };
  to.change({"PATCH", clusters + "/{cluster}", "ti:TrustAuthorityClusters.update",
             p::manage_trusted_hosts,
             "Enables or disables attestation and the release of keys on all nodes of the cluster"},
            read_wanted_state, [&in](call& c, const std::optional<bool>& state) -> async<reply> {
              if (!state)
                co_return reply();
              CUSTOS_CO_TRY(c.targets, co_await in.authorities.enable(c.run, c.nodes, *state));
              co_return reply();
            });
  to.read({"PATCH", clusters + "/{cluster}?dry_run=true", "", p::manage_trusted_hosts,
           "Lists the hosts that would stop getting keys, and changes nothing"},
          read_wanted_state, tell_served_hosts);
  to.change({"POST", "/custos/v1/trust-authority-clusters/{cluster}/remediate",
             "custos:TrustAuthorityClusters.remediate", p::manage_trusted_hosts,
             "Brings every node to the newest configuration, and reports differences and "
             "unreachable nodes"},
            [&in](call& c) -> async<reply> {
              CUSTOS_CO_TRY(auto done, co_await in.authorities.remediate(c.run, c.at("cluster")));
              c.targets = std::move(done.nodes);
              co_return done.report;
            });
  to.read({"GET", "/custos/v1/trust-authority-clusters/{cluster}/certificates", "",
           p::read_trusted_hosts, "The expiry dates of the nodes' certificates, earliest first"},
          list_node_certificates);
  add_service_status(to, in,
                     {"GET", clusters + "/{cluster}/attestation/service-status",
                      "ti.tac.attestation:ServiceStatus.get", p::read_trusted_hosts,
                      "The health of the attestation service"},
                     "/attestation/v1/admin/status");
  add_service_status(to, in,
                     {"GET", clusters + "/{cluster}/kms/service-status",
                      "ti.tac.kms:ServiceStatus.get", p::read_kms_trust,
                      "The health of the key service"},
                     "/keys/v1/admin/status");
}

} // namespace custos::coordinator
