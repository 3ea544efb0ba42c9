#include "runtime/cli/declarative/renamed_hosts.hpp"

#include "adapters/json/member.hpp"

#include <algorithm>

namespace custos::declarative {

namespace {

/// Returns whether both hosts connect to the coordinator, but with different certificates.
bool is_other_installation(const boost::json::object& a, const boost::json::object& b) {
  return json::text_of(a, "url") == "outbound" && json::text_of(b, "url") == "outbound" &&
         json::text_of(a, "certificate") != json::text_of(b, "certificate");
}

void rename_in_list(boost::json::object& holder, const std::map<std::string, std::string>& names) {
  auto hosts = json::texts_of(holder, "hosts");
  if (std::ranges::none_of(hosts, [&names](const auto& host) { return names.contains(host); }))
    return;
  std::set<std::string> renamed;
  for (const auto& host : hosts)
    renamed.insert(names.contains(host) ? names.at(host) : host);
  holder["hosts"] = boost::json::array(renamed.begin(), renamed.end());
}

} // namespace

std::vector<std::string> follow_renames(configuration& wanted, const configuration& current) {
  std::map<std::pair<std::string, std::string>, std::string> unlisted;
  for (const auto& [key, host] : current.objects)
    if (key.kind == part::host &&
        (!wanted.objects.contains(key) || is_other_installation(wanted.objects.at(key), host)))
      unlisted[{key.cluster, json::text_of(host, "certificate")}] = key.name;
  std::map<std::string, std::string> names;
  std::vector<std::string> warnings;
  decltype(wanted.objects) moved;
  std::erase_if(wanted.objects, [&](const auto& one) {
    const auto& [key, host] = one;
    const auto found = key.kind == part::host
                           ? unlisted.find({key.cluster, json::text_of(host, "certificate")})
                           : unlisted.end();
    // Hosts at different addresses may share the certificate of their CA.
    if (found == unlisted.end() ||
        current.objects.at({part::host, key.cluster, found->second}) != host)
      return false;
    names[key.name] = found->second;
    moved[{part::host, key.cluster, found->second}] = host;
    warnings.push_back("the file's host " + key.name + " keeps its current name " + found->second +
                       ". Update the file, or run `custos host rename`");
    return true;
  });
  for (auto& [key, host] : moved)
    wanted.objects.insert_or_assign(key, std::move(host));
  // The file's certificate would give the name back to a disk that the host no longer has.
  for (auto& [key, host] : wanted.objects)
    if (const auto now = current.objects.find(key); key.kind == part::host &&
                                                    now != current.objects.end() &&
                                                    is_other_installation(host, now->second)) {
      host = now->second;
      warnings.push_back("the host " + key.name +
                         " keeps the certificate with which it has joined. Update the file");
    }
  for (auto& [key, object] : wanted.objects)
    if (key.kind == part::host_group)
      rename_in_list(object, names);
    else if (key.kind == part::key_provider && object.contains("access"))
      rename_in_list(object["access"].as_object(), names);
  return warnings;
}

} // namespace custos::declarative
