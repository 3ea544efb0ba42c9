#include "cli/declarative/former_servers.hpp"

#include "adapters/crypto/succession.hpp"
#include "adapters/http/http.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>

namespace custos::declarative {

namespace {

/// Returns the address of a node as the names of its services have it.
std::string address_of_node(const boost::json::object& node) {
  const auto url = http::parse_url(json::text_of(node, "url"));
  return url ? text::host_and_port(url->host, url->port) : std::string();
}

/// Returns the CAs of a node or a service.
std::vector<crypto::certificate> authorities_in(const boost::json::object& object) {
  auto pem = json::text_of(object, "certificate");
  for (const auto& one : json::texts_of(object, "trusted_ca"))
    pem += one + "\n";
  const auto all = crypto::certificates_from_pem(as_bytes(pem));
  return all ? *all : std::vector<crypto::certificate>();
}

/// Returns whether each of the file's CAs is an earlier one of a cluster that `current` trusts.
bool has_only_former_cas(const boost::json::object& file, const boost::json::object& current) {
  const auto written = authorities_in(file);
  const auto trusted = authorities_in(current);
  return !written.empty() && std::ranges::all_of(written, [&trusted](const auto& old) {
    return std::ranges::any_of(trusted, [&old](const auto& ca) {
      return ca.common_name() == old.common_name() &&
             crypto::rekey_number(ca) > crypto::rekey_number(old);
    });
  });
}

} // namespace

std::vector<object_key> unlisted_nodes(const configuration& wanted, const configuration& current) {
  std::map<std::string, std::set<std::string>> addresses;
  for (const auto& [key, node] : current.objects)
    if (key.kind == part::node)
      addresses[key.cluster].insert(address_of_node(node));
  std::vector<object_key> out;
  for (const auto& [key, node] : wanted.objects)
    if (key.kind == part::node && !current.objects.contains(key) &&
        addresses.contains(key.cluster) &&
        !addresses.at(key.cluster).contains(address_of_node(node)))
      out.push_back(key);
  return out;
}

std::string leave_out_node(configuration& wanted, const object_key& node) {
  const auto ending = " " + address_of_node(wanted.objects.at(node));
  wanted.objects.erase(node);
  std::erase_if(wanted.objects, [&ending](const auto& one) {
    return (one.first.kind == part::service || one.first.kind == part::used_service) &&
           one.first.name.ends_with(ending);
  });
  return "the node " + node.name + " is not a member of " + node.cluster +
         ", so it and its services are left out. Update the file, or let the node join";
}

std::map<object_key, std::string> services_without_node(const configuration& wanted,
                                                        const configuration& current) {
  std::set<std::string> addresses;
  for (const auto* const one : {&wanted, &current})
    for (const auto& [key, node] : one->objects)
      if (key.kind == part::node)
        addresses.insert(address_of_node(node));
  std::map<object_key, std::string> out;
  for (const auto& [key, object] : wanted.objects) {
    if (key.kind != part::used_service || current.objects.contains(key) || addresses.empty() ||
        addresses.contains(key.name.substr(key.name.find(' ') + 1)))
      continue;
    if (const auto service = wanted.objects.find({part::service, "", key.name});
        service != wanted.objects.end())
      out.emplace(key, json::text_of(service->second, "trust_authority_cluster"));
  }
  return out;
}

std::string leave_out_service(configuration& wanted, const configuration& current,
                              const object_key& used) {
  wanted.objects.erase(used);
  const object_key registered{part::service, "", used.name};
  if (!current.objects.contains(registered) &&
      std::ranges::none_of(wanted.objects, [&used](const auto& one) {
        return one.first.kind == part::used_service && one.first.name == used.name;
      }))
    wanted.objects.erase(registered);
  return "the service " + used.name + " is left out, because " + used.cluster +
         " follows the nodes and none has this address. Update the file, or run `custos services "
         "follow --stop`";
}

bool keep_newer_authority(configuration& wanted, const configuration& current) {
  bool has_kept = false;
  for (auto& [key, object] : wanted.objects) {
    const auto now = current.objects.find(key);
    if ((key.kind != part::node && key.kind != part::service) || now == current.objects.end() ||
        !has_only_former_cas(object, now->second))
      continue;
    const auto* const member = key.kind == part::node ? "certificate" : "trusted_ca";
    object[member] = now->second.at(member);
    has_kept = true;
  }
  return has_kept;
}

} // namespace custos::declarative
