#include "cli/hosts/changed_names.hpp"

#include "messages/configuration/editable.hpp"
#include "messages/host_identity.hpp"

#include <boost/json.hpp>

namespace custos::cli {

std::set<std::string> listed_host_names(object_kind kind, const boost::json::object& document) {
  std::set<std::string> out;
  if (kind == object_kind::key_provider) {
    const auto provider = cluster::decode_object<key_provider>(document);
    out.insert(provider.access.hosts.begin(), provider.access.hosts.end());
  } else if (kind == object_kind::host_group) {
    const auto group = cluster::decode_object<host_group>(document);
    out.insert(group.hosts.begin(), group.hosts.end());
    out.insert(group.host_patterns.begin(), group.host_patterns.end());
  }
  return out;
}

void follow_changed_names(object_kind kind, boost::json::object& document,
                          const boost::json::object& current, const changed_names& names) {
  const auto listed = listed_host_names(kind, document);
  const auto admitted = listed_host_names(kind, current);
  std::set<std::string> hosts;
  for (const auto& host : listed)
    if (names.renamed.contains(host))
      hosts.insert(names.renamed.at(host));
    else if (!names.taken.contains(host) || admitted.contains(host))
      hosts.insert(host);
  if (hosts == listed)
    return;
  if (kind == object_kind::host_group) {
    cluster::editable<host_group> group(std::move(document));
    group.set_verbatim(&host_group::hosts, boost::json::array(hosts.begin(), hosts.end()));
    document = group.document();
    return;
  }
  if (hosts.empty()) // An empty rule would admit every host.
    hosts.insert(removed_host_name);
  cluster::editable<key_provider> provider(std::move(document));
  provider->access.hosts.assign(hosts.begin(), hosts.end());
  document = provider.document();
}

} // namespace custos::cli
