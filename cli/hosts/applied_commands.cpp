// custos services drift, remediate, strip, leave: what the hosts of a trusted cluster really use.

#include "cli/commands.hpp"
#include "cli/impact/announcement.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct applied_arguments {
  std::string host;
  std::string kind;
  std::string service;
  bool deep = false;
};

result<std::string> contract_trusted(session& s) {
  CUSTOS_TRY(const auto cluster, s.cluster(cluster_kind::trusted));
  return infrastructure_path + "trusted-clusters/" + cluster;
}

result<bj::value> show_drift(session& s, const applied_arguments& a) {
  return s.ask(
      "GET", below(cluster_path(s, cluster_kind::trusted), a.deep ? "/drift?deep=true" : "/drift"));
}

result<bj::value> remediate_hosts(session& s, const applied_arguments& a) {
  if (a.host.empty())
    return s.ask("PATCH", below(contract_trusted(s), "/services-applied-config"));
  return s.ask("POST", below(cluster_path(s, cluster_kind::trusted),
                             "/members/" + segment(a.host) + "/remediate"));
}

/// Returns the followed cluster, or nullopt if there is none or the coordinator does not report it.
std::optional<std::string> followed_cluster(session& s) {
  const auto answer = s.ask("GET", below(cluster_path(s, cluster_kind::trusted), "/following"));
  return answer ? text_in(*answer, "trust_authority_cluster") : std::nullopt;
}

/// Takes services from the hosts, and warns if that ends the following of nodes.
result<bj::value> remove_services(session& s, const std::string& path) {
  const auto followed = followed_cluster(s);
  auto answer = s.ask("DELETE", below(contract_trusted(s), path));
  if (answer && followed && !followed_cluster(s))
    s.warn("the hosts no longer follow the nodes. To resume, run `custos services follow " +
           *followed + "`");
  return answer;
}

result<bj::value> strip_hosts(session& s) {
  return remove_services(s, "/services-applied-config");
}

result<bj::value> leave_applied_service(session& s, const applied_arguments& a) {
  const auto service = "/" + a.kind + "/services/" + segment(a.service);
  CUSTOS_TRY(const auto cluster, contract_trusted(s));
  // A service that is not even registered is probably a typing error.
  if (const auto used = s.ask("GET", cluster + service);
      !used && used.failure().code == errc::not_found &&
      s.ask("GET", infrastructure_path + service.substr(1)) &&
      s.ask("GET", below(cluster_path(s, cluster_kind::trusted), "/following"))) {
    s.say("Nothing was changed: the cluster does not use " + a.service + ".");
    return bj::value();
  }
  return remove_services(s, service);
}

struct follow_arguments {
  std::string authority;
  bool stop = false;
};

result<bj::value> follow_nodes(session& s, const follow_arguments& a) {
  const auto path = below(cluster_path(s, cluster_kind::trusted), "/following");
  if (a.authority.empty())
    return s.ask(a.stop ? "DELETE" : "GET", path);
  return s.ask("PUT", path, bj::object{{"trust_authority_cluster", a.authority}});
}

} // namespace

void add_applied_commands(command_set& commands) {
  auto* const group =
      commands.group("services", "Attestation and key services, and the clusters that use them");
  const auto [follow, f] = commands.command(
      group, "follow",
      "Make the hosts use the current nodes of a cluster from now on; without a cluster: show "
      "which one they follow",
      follow_nodes);
  auto* const followed = follow->add_option("authority", f.authority, "Trust authority cluster");
  follow->add_flag("--stop", f.stop, "Stop following; the hosts keep their current services")
      ->excludes(followed);
  const auto [drift, d] = commands.command(
      group, "drift", "Show which hosts have drifted from the desired services, and how",
      show_drift);
  drift->add_flag("--deep", d.deep,
                  "Read the services of every host instead of comparing fingerprints");
  const auto [remediate, r] = commands.command(
      group, "remediate", "Apply the desired services to all hosts again, or to one host",
      remediate_hosts);
  remediate->add_option("--host", r.host, "Only this host");
  add_yes_flag(commands.command(
      group, "strip",
      "Remove the services from every host, but keep the desired services of the cluster",
      strip_hosts));

  const auto [leave, l] = commands.command(
      group, "leave", "Stop the trusted cluster from using a service", leave_applied_service);
  leave->add_option("service", l.service, "Its id")->required();
  add_choice(leave, "--kind", l.kind, {"attestation", "kms"}, "attestation or kms")->required();
  add_yes_flag(leave);
}

} // namespace custos::cli
