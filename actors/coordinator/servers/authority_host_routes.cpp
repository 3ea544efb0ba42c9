// How the services of trust authority clusters are reached: what the coordinator of trusted
// clusters has to know of each node (ti.tah). Every node runs both services.

#include "actors/coordinator/api/filter.hpp"
#include "actors/coordinator/rooms.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

const std::string hosts_path = "/vcenter/trusted-infrastructure/trust-authority-hosts";
constexpr std::array<std::string_view, 3> projections{"BRIEF", "NORMAL", "FULL"};

struct authority_node {
  std::string host; ///< as the contract names it
  member at;
  network_address address;
  std::string group;
};

/// ti:X509CertChain of what a host must trust to trust the node.
bj::object chain_json(const std::string& pem) {
  bj::array chain;
  if (const auto certificates = crypto::certificates_from_pem(as_bytes(pem)))
    for (const auto& one : *certificates)
      chain.emplace_back(one.pem());
  return {{"cert_chain", std::move(chain)}};
}

/// `projection` as in ti.tah:Attestation.SummaryType; empty: an Info, which does not name it.
bj::object node_json(const authority_node& n, std::string_view projection) {
  bj::object out;
  if (!projection.empty())
    out["summary_type"] = projection;
  out["host"] = n.host;
  out["address"] = bj::object{{"hostname", n.address.hostname}, {"port", n.address.port}};
  if (projection == "BRIEF")
    return out;
  out["group"] = n.group;
  out["cluster"] = n.at.cluster;
  if (projection == "NORMAL")
    return out;
  const auto chain = chain_json(n.at.certificate);
  out["trusted_CA"] = chain;
  out["trusted_ca"] = chain; // as vCenter 9.0 spells it
  return out;
}

/// ti.tah:Attestation.FilterSpec and ti.tah:Kms.FilterSpec.
struct node_filter {
  std::string projection;
  wanted_set hosts, clusters, groups;
  std::vector<network_address> addresses;

  [[nodiscard]] bool takes(const authority_node& n) const {
    return lets_pass(addresses, n.address) && hosts.takes(n.host) && clusters.takes(n.at.cluster) &&
           groups.takes(n.group);
  }
};

result<std::string> projection_of(const http::request& r) {
  CUSTOS_CHECK(check_parameters(r, {"projection"}));
  const auto given = r.query.find("projection");
  if (given == r.query.end())
    return std::string("NORMAL");
  if (std::find(projections.begin(), projections.end(), given->second) == projections.end())
    return field_error(errc::invalid_argument, "projection", "expected BRIEF, NORMAL or FULL");
  return given->second;
}

result<node_filter> node_filter_of(const call& c) {
  node_filter out;
  CUSTOS_TRY(out.projection, projection_of(c.request));
  CUSTOS_TRY(auto spec, filter_body(c.request.body));
  CUSTOS_TRY(out.hosts, wanted_in(spec, "hosts"));
  CUSTOS_TRY(out.clusters, wanted_in(spec, "clusters"));
  CUSTOS_TRY(out.addresses, addresses_in(spec, "address"));
  CUSTOS_TRY(out.groups, wanted_in(spec, "groups"));
  CUSTOS_CHECK(spec.finish());
  return out;
}

network_address node_address(const member& m) {
  const auto url = http::parse_url(m.url);
  return url ? network_address{url->host, url->port} : network_address{m.url, 0};
}

async<reply> list_nodes(const rooms& in, const node_filter& wanted) {
  // The nodes are asked first, for who belongs to the cluster now.
  std::vector<later<cluster_views>> asked;
  for (const auto& cluster : in.authorities.ids())
    if (wanted.clusters.takes(cluster))
      asked.push_back(in.authorities.look_at(nullptr, cluster));
  co_await together(std::move(asked));
  bj::array out;
  for (const auto& [host, m] : in.authorities.all_nodes()) {
    const authority_node n{host, m, node_address(m), in.authorities.own_id(m.cluster)};
    if (wanted.takes(n))
      out.push_back(node_json(n, wanted.projection));
  }
  co_return out;
}

async<reply> get_node(const rooms& in, std::string host) {
  const auto all = in.authorities.all_nodes();
  const auto found =
      std::find_if(all.begin(), all.end(), [&host](const auto& one) { return one.host == host; });
  if (found == all.end())
    co_return field_error(errc::not_found, "host", "no trust authority cluster has that node");
  const auto said = co_await in.calls.all(nullptr, std::vector<member>(1, found->at),
                                          {"GET", "/cluster/v1/status"});
  const auto& one = said.front();
  const auto view = cluster_view_of(one);
  if (!view)
    co_return make_error(errc::io_failure,
                         one.target + ": " +
                             (one.ok ? "unexpected answer: expected the state of its "
                                       "cluster"
                                     : one.message));
  const authority_node n{host, found->at, node_address(found->at), view->cluster_id};
  co_return node_json(n, {});
}

} // namespace

void add_authority_host_operations(operations& to, const rooms& in) {
  // The contract gives one of the two lists an action and the other none.
  for (const auto& [service, action] :
       {std::pair<std::string, std::string>{"attestation", ""}, {"kms", "?action=query"}}) {
    to.read(
        {"POST", hosts_path + "/" + service + action, "", p::read_trusted_hosts,
         "Lists the connection details of the nodes in trust authority clusters"},
        [acts = !action.empty()](call& c) -> result<node_filter> {
          if (!acts && c.request.query.contains("action"))
            return field_error(errc::invalid_argument, "action", "expected no action");
          return node_filter_of(c);
        },
        [&in](call&, const node_filter& wanted) { return list_nodes(in, wanted); });
    // The contract's path ends with a slash; people leave it out.
    for (const auto* const end : {"/", ""})
      to.read({"GET", hosts_path + "/{host}/" + service + end, "", p::read_trusted_hosts,
               "The connection details of one node"},
              [&in](call& c) { return get_node(in, c.at("host")); });
  }
}

} // namespace custos::coordinator
