// Clusters and hosts as vCenter lists them, for scripts that look up an id by a name. Here a name
// is its own id.

#include "actors/coordinator/api/filter.hpp"
#include "actors/coordinator/rooms.hpp"
#include "messages/causes.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// com.vmware.vcenter.Cluster.list
result<bj::array> vcenter_clusters(const rooms& in, const http::request& r) {
  CUSTOS_CHECK(check_parameters(r, {"clusters", "names"}));
  CUSTOS_TRY(const auto ids, wanted_in(r, "clusters"));
  CUSTOS_TRY(const auto names, wanted_in(r, "names"));
  bj::array out;
  for (const auto& c : in.known->clusters())
    if (ids.takes(c.id) && names.takes(c.id))
      out.push_back(bj::object{
          {"cluster", c.id}, {"name", c.id}, {"ha_enabled", false}, {"drs_enabled", false}});
  return out;
}

/// Serves com.vmware.vcenter.Cluster.get. Clients require the id of a resource pool, which Custos
/// does not have, so the cluster's own id stands in for it.
result<bj::object> vcenter_cluster(const rooms& in, const http::request& r, const std::string& id) {
  CUSTOS_CHECK(check_parameters(r, {}));
  for (const auto& c : in.known->clusters())
    if (c.id == id)
      return bj::object{{"name", c.id}, {"resource_pool", c.id}};
  return no_such_object("cluster", "there is no such cluster");
}

/// com.vmware.vcenter.Host.list. Nodes are hosts there, too. Nobody is asked: the state is that of
/// the last call to each.
result<bj::array> vcenter_hosts(const rooms& in, const http::request& r) {
  CUSTOS_CHECK(check_parameters(r, {"hosts", "names", "clusters", "connection_states"}));
  CUSTOS_TRY(const auto ids, wanted_in(r, "hosts"));
  CUSTOS_TRY(const auto names, wanted_in(r, "names"));
  CUSTOS_TRY(const auto clusters, wanted_in(r, "clusters"));
  CUSTOS_TRY(const auto states,
             wanted_in(r, "connection_states", {"CONNECTED", "DISCONNECTED", "NOT_RESPONDING"}));
  bj::array out;
  const auto list = [&](const std::string& id, const member& m) {
    const bool answers = in.events->silent_since(m.cluster, m.id) == 0;
    const std::string_view state = answers ? "CONNECTED" : "NOT_RESPONDING";
    if (!ids.takes(id) || !names.takes(m.id) || !clusters.takes(m.cluster) || !states.takes(state))
      return;
    bj::object host{{"host", id}, {"name", m.id}, {"connection_state", state}};
    if (answers)
      host["power_state"] = "POWERED_ON";
    out.push_back(std::move(host));
  };
  for (const auto& node : in.authorities.all_nodes())
    list(node.host, node.at);
  for (const auto& c : in.known->clusters())
    if (c.type == cluster_type::trusted)
      for (const auto& m : in.known->members(c.id))
        list(m.id, m);
  return out;
}

} // namespace

void add_vcenter_inventory_operations(operations& to, const rooms& in) {
  to.read({"GET", "/vcenter/cluster", "", privilege::read_inventory,
           "Lists the clusters in vCenter's format"},
          [&in](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto all, vcenter_clusters(in, c.request));
            co_return all;
          });
  to.read({"GET", "/vcenter/cluster/{cluster}", "", privilege::read_inventory,
           "One cluster, as vCenter describes it"},
          [&in](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto one, vcenter_cluster(in, c.request, c.at("cluster")));
            co_return one;
          });
  to.read({"GET", "/vcenter/host", "", privilege::read_inventory,
           "Lists the nodes and hosts in vCenter's format"},
          [&in](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto all, vcenter_hosts(in, c.request));
            co_return all;
          });
}

} // namespace custos::coordinator
