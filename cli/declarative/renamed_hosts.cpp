#include "cli/declarative/renamed_hosts.hpp"

#include "adapters/json/member.hpp"
#include "cli/hosts/changed_names.hpp"
#include "messages/protocol/impact/impact_text.hpp"

#include <algorithm>

namespace custos::declarative {

namespace {

/// Returns whether both hosts connect to the coordinator, but with different certificates.
bool is_other_installation(const boost::json::object& a, const boost::json::object& b) {
  return json::text_of(a, "url") == "outbound" && json::text_of(b, "url") == "outbound" &&
         json::text_of(a, "certificate") != json::text_of(b, "certificate");
}

/// Adds a warning if the file has hosts that have joined once, and that the inventory lacks.
void warn_of_returning_hosts(const configuration& wanted, const configuration& current,
                             std::vector<std::string>& warnings) {
  protocol::host_sample returning;
  for (const auto& [key, host] : wanted.objects)
    if (key.kind == part::host && json::text_of(host, "url") == "outbound" &&
        !current.objects.contains(key))
      returning.add(key.name);
  if (returning.count != 0)
    warnings.push_back(
        "the file adds " + protocol::counted_hosts(returning) +
        ". With closed enrolment, such a host is admitted only with the TPM that it had. Run "
        "`custos host remove` for a host that is gone, and take it out of the file");
}

} // namespace

std::vector<std::string> follow_renames(configuration& wanted, const configuration& current) {
  std::map<std::pair<std::string, std::string>, std::string> unlisted;
  for (const auto& [key, host] : current.objects)
    if (key.kind == part::host &&
        (!wanted.objects.contains(key) || is_other_installation(wanted.objects.at(key), host)))
      unlisted[{key.cluster, json::text_of(host, "certificate")}] = key.name;
  cli::changed_names names;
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
    names.renamed[key.name] = found->second;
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
      names.taken.insert(key.name);
      warnings.push_back("the host " + key.name +
                         " has joined again, so it keeps its certificate and is added to no group "
                         "or rule. Update the file");
    }
  warn_of_returning_hosts(wanted, current, warnings);
  for (auto& [key, object] : wanted.objects)
    if (key.kind == part::host_group || key.kind == part::key_provider)
      cli::follow_changed_names(
          key.kind == part::host_group ? object_kind::host_group : object_kind::key_provider,
          object, current.objects.contains(key) ? current.objects.at(key) : boost::json::object(),
          names);
  return warnings;
}

} // namespace custos::declarative
