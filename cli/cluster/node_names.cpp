#include "cli/cluster/node_names.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/commands.hpp"
#include "messages/protocol/host_report.hpp"

#include <map>

namespace custos::cli {

namespace {

using urls_by_node = std::map<std::string, std::string>;

result<urls_by_node> urls_of_nodes(session& s) {
  if (!s.uses_nodes())
    CUSTOS_CHECK(s.fall_back_to_nodes());
  CUSTOS_TRY(const auto members, read_members(s, cluster_path(s, cluster_kind::trust_authority)));
  urls_by_node out;
  for (const auto& member : members)
    out[member.id] = member.url;
  return out;
}

} // namespace

result<std::string> url_of_node(session& s, const std::string& node) {
  if (node.find("://") != std::string::npos)
    return node;
  if (s.options().coordinator.empty() && s.options().nodes.empty())
    return field_error(errc::invalid_argument, node,
                       "expected https://host:port. The name of a node works only with a "
                       "coordinator, which `custos login` or --coordinator sets");
  CUSTOS_TRY(const auto urls, urls_of_nodes(s));
  if (const auto found = urls.find(node); found != urls.end())
    return found->second;
  return field_error(errc::invalid_argument, node,
                     "expected https://host:port, or one of the nodes " +
                         text::joined(urls, ", ", &urls_by_node::value_type::first));
}

result<std::string> chosen_node(session& s, const std::string& node, const std::string& except) {
  if (!node.empty())
    return url_of_node(s, node);
  if (s.options().coordinator.empty() && s.options().nodes.empty())
    return field_error(errc::invalid_argument, "--node",
                       "expected the URL of a running node, because no coordinator is configured");
  CUSTOS_TRY(const auto urls, urls_of_nodes(s));
  CUSTOS_TRY(const auto statuses, s.ask("GET", below(cluster_path(s, cluster_kind::trust_authority),
                                                     "/status?patience-ms=3000")));
  for (const auto& [name, url] : urls)
    if (name != except &&
        protocol::decode<protocol::member_status>(json::object_of(json::object_in(statuses), name))
            .reachable)
      return url;
  return make_error(errc::unavailable, std::string(except.empty() ? "no node" : "no other node") +
                                           " answers. `custos cluster status` shows why");
}

} // namespace custos::cli
