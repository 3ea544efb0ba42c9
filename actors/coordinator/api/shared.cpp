#include "actors/coordinator/api/shared.hpp"

#include "adapters/json/json.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// A document of the nodes, with its name and what they agree on beside it.
bj::object shown_object(const kept_object& one) {
  bj::object out{{"name", one.name}};
  for (const auto& [member, value] : stored_object(one.document))
    out[member] = value;
  out["health"] = health_of(one.details);
  out["details"] = messages_of(one.details);
  return out;
}

} // namespace

async<reply> created(const cluster_nodes& nodes, std::string kind, std::string name,
                     std::string document) {
  CUSTOS_CO_CHECK(co_await nodes.create(kind, name, document));
  co_return reply(name);
}

async<reply> read_shown(const cluster_nodes& nodes, std::string kind) {
  CUSTOS_CO_TRY(const auto seen, co_await nodes.read_all(kind));
  bj::array list;
  for (const auto& one : seen.objects)
    list.push_back(shown_object(one));
  co_return list;
}

async<reply> read_shown(const cluster_nodes& nodes, std::string kind, std::string name) {
  CUSTOS_CO_TRY(const auto seen, co_await nodes.read_all(kind));
  CUSTOS_CO_TRY(const auto one, seen.named(name, "name"));
  co_return shown_object(one);
}

result<member> trusted_host(const inventory& known, const std::string& host) {
  for (const auto& cluster : known.clusters())
    if (cluster.type == cluster_type::trusted)
      if (auto found = known.find_member(cluster.id, host))
        return *std::move(found);
  return field_error(errc::not_found, "host", "no trusted cluster has a host of that id");
}

async<std::vector<cluster_nodes>> authorities_with_group(const rooms& in, std::string group) {
  std::vector<cluster_nodes> out;
  for (const auto& cluster : in.authorities.ids()) {
    if (in.known->members(cluster).empty())
      continue;
    CUSTOS_CO_TRY(auto nodes, in.authorities.nodes_of(cluster));
    CUSTOS_CO_TRY(const auto found, co_await nodes.read_if_there("host-groups", group));
    if (!found.empty())
      out.push_back(std::move(nodes));
  }
  if (out.empty())
    co_return field_error(errc::not_found, "/host_group",
                          "there is no host group " + group + ". Run `custos host-group create`");
  co_return out;
}

async<protocol::host_report> attest_host(const rooms& in, const call& c, member host) {
  // It may ask any of the nodes.
  http::call current("GET", "/config/v1/status");
  current.headers.push_back({"Custos-Consistency", "linearizable"});
  static_cast<void>(co_await c.nodes.ask_all(std::move(current)));
  http::call attest("POST", "/host/v1/attest");
  const auto said = co_await in.calls.any(c.run, std::vector<member>(1, host), std::move(attest));
  if (!said)
    co_return said.failure();
  CUSTOS_CO_TRY(const auto status, json::parse_any(*said));
  if (!status.is_object())
    co_return make_error(errc::internal, "unexpected answer of the host: expected its status");
  co_return protocol::decode<protocol::host_report>(status.get_object());
}

} // namespace custos::coordinator
