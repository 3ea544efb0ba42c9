#include "cli/hosts/changed_names.hpp"

#include "adapters/json/member.hpp"
#include "messages/host_identity.hpp"

#include <boost/json.hpp>

namespace custos::cli {

std::set<std::string> listed_host_names(const boost::json::object& document) {
  const auto hosts = json::texts_of(
      document.contains("access") ? json::object_of(document, "access") : document, "hosts");
  return {hosts.begin(), hosts.end()};
}

void follow_changed_names(boost::json::object& document, const boost::json::object& current,
                          const changed_names& names) {
  const auto listed = listed_host_names(document);
  const auto admitted = listed_host_names(current);
  std::set<std::string> hosts;
  for (const auto& host : listed)
    if (names.renamed.contains(host))
      hosts.insert(names.renamed.at(host));
    else if (!names.taken.contains(host) || admitted.contains(host))
      hosts.insert(host);
  if (hosts == listed)
    return;
  const bool is_rule = document.contains("access");
  if (is_rule && hosts.empty()) // An empty rule would admit every host.
    hosts.insert(removed_host_name);
  (is_rule ? document["access"].as_object() : document)["hosts"] =
      boost::json::array(hosts.begin(), hosts.end());
}

} // namespace custos::cli
