// custos inventory, services, task: which clusters, nodes and hosts there are, and which services
// the hosts use.

#include "adapters/crypto/x509.hpp"
#include "adapters/json/member.hpp"
#include "cli/cluster/keep_trying.hpp"
#include "cli/commands.hpp"
#include "cli/deletion.hpp"
#include "cli/hosts/service_registry.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/trust/trust_files.hpp"
#include "messages/protocol/inventory_lists.hpp"
#include "runtime/program/certificate_file.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

result<bj::object> list_clusters(session& s) {
  CUSTOS_TRY(const auto known, s.ask("GET", clusters_path));
  bj::object out;
  for (const auto& one : known.is_array() ? known.get_array() : bj::array()) {
    CUSTOS_TRY(const auto name,
               needed_text(one, "id", "the coordinator answered without a cluster's id"));
    CUSTOS_TRY(auto members, s.ask("GET", clusters_path + "/" + segment(name) + "/members"));
    auto shown = one.get_object();
    shown.erase("id");
    shown["members"] = std::move(members);
    out[name] = std::move(shown);
  }
  return out;
}

/// Returns the answer that adding it has had. With --task there is none, because no task begins.
bj::value already_in_inventory(const session& s, const std::string& id) {
  s.say(id + " is in the inventory already.");
  return s.options().as_task ? bj::value() : bj::value(id);
}

result<bj::value> add_cluster(session& s, const protocol::inventory_cluster& cluster) {
  CUSTOS_TRY(const auto known, s.ask("GET", clusters_path));
  if (known.is_array() && std::ranges::any_of(known.get_array(), [&cluster](const bj::value& one) {
        return text_in(one, "id") == cluster.id && text_in(one, "type") == cluster.type;
      }))
    return already_in_inventory(s, cluster.id);
  return s.ask("POST", clusters_path, protocol::encode(cluster));
}

struct member_of_cluster {
  std::string cluster, id, url, certificate;

  [[nodiscard]] std::string members_path() const {
    return clusters_path + "/" + segment(cluster) + "/members";
  }
};

bool are_same_certificates(const std::string& one, const std::string& other) {
  const auto first = crypto::certificates_from_pem(as_bytes(one));
  const auto second = crypto::certificates_from_pem(as_bytes(other));
  const auto pem_of = [](const crypto::certificate& certificate) { return certificate.pem(); };
  return first && second && std::ranges::equal(*first, *second, {}, pem_of, pem_of);
}

result<bool> is_member_already(session& s, const member_of_cluster& a, const std::string& pem) {
  CUSTOS_TRY(const auto known,
             s.ask("GET", clusters_path + "/" + segment(a.cluster) + "/configuration/members"));
  return known.is_array() && std::ranges::any_of(known.get_array(), [&](const bj::value& one) {
           const auto& place = json::object_of(json::object_in(one), "object");
           return text_in(one, "name") == a.id && json::text_of(place, "url") == a.url &&
                  are_same_certificates(json::text_of(place, "certificate"), pem);
         });
}

result<bj::value> add_member(session& s, const member_of_cluster& a) {
  CUSTOS_TRY(const auto pem, runtime::read_certificate_file(a.certificate));
  CUSTOS_TRY(const bool is_member, is_member_already(s, a, pem));
  if (is_member)
    return already_in_inventory(s, a.id);
  return s.ask("POST", a.members_path(),
               protocol::encode(protocol::inventory_member{a.id, a.url, pem}));
}

result<bj::value> remove_member(session& s, const member_of_cluster& a) {
  return delete_if_there(s, a.members_path() + "/" + segment(a.id),
                         "member " + a.id + " in " + a.cluster);
}

void add_inventory_group(command_set& commands) {
  auto* const group =
      commands.group("inventory", "Clusters, nodes and hosts that the coordinator manages");
  commands.command(group, "list", "List all clusters and their members", list_clusters);

  const auto [cluster, a] = commands.command(group, "add-cluster", "Add a cluster", add_cluster);
  cluster->add_option("id", a.id, "Its id")->required();
  add_choice(cluster, "--type", a.type, {"trust-authority", "trusted"},
             "trust-authority (nodes) or trusted (hosts)")
      ->required();

  const auto [add, m] =
      commands.command(group, "add-member", "Add a node or host to a cluster", add_member);
  const auto [remove, r] =
      commands.command(group, "remove-member",
                       "Remove a node or host; a host first loses its services", remove_member);
  for (const auto& [c, which] : {std::pair(add, &m), std::pair(remove, &r)}) {
    c->add_option("cluster", which->cluster, "The cluster")->required();
    c->add_option("id", which->id, "Id of the node or host")->required();
  }
  add_yes_flag(remove);
  add->add_option("--url", m.url,
                  "https://host:port, or outbound for a host that connects to the coordinator")
      ->required();
  add_file(add, "--certificate", m.certificate,
           "PEM file: the cluster's CA for a node, or a host's own certificate")
      ->required();
}

struct service_arguments {
  std::vector<std::string> kinds{"attestation", "kms"};
  std::vector<std::string> addresses;
  std::string ca;
  std::string trust_authority_cluster;
  std::string group = "custos";
  std::string service;
};

CLI::Option* add_kind(CLI::App* c, service_arguments& a) {
  return c->add_option("--kind", a.kinds, "attestation, kms, or both (default)")
      ->delimiter(',')
      ->check(CLI::IsMember({"attestation", "kms"}));
}

result<bj::array> register_services(session& s, const service_arguments& a) {
  CUSTOS_TRY(const auto chain, read_certificates(a.ca));
  for (const auto& address : a.addresses)
    if (const auto entry = entry_at(address); !entry)
      return field_error(errc::invalid_argument, "--address", entry.failure().message);
  bj::array out;
  for (const auto& address : a.addresses) {
    auto entry = entry_at(address);
    for (const auto& one : chain)
      entry->trusted_ca.push_back(one.pem());
    entry->group = a.group;
    entry->cluster = a.trust_authority_cluster;
    for (const auto kind : service_kinds) {
      if (std::find(a.kinds.begin(), a.kinds.end(), to_string(kind)) == a.kinds.end())
        continue;
      const auto id = ensure_service(s, kind, *entry);
      if (!id && !out.empty())
        s.show(out); // These are registered although the command fails.
      CUSTOS_CHECK(id);
      out.push_back(bj::object{{"kind", to_string(kind)}, {"address", address}, {"service", *id}});
    }
  }
  return out;
}

/// Hosts of --cluster use one service or all of a trust authority cluster.
result<void> use_services(session& s, const service_arguments& a) {
  CUSTOS_TRY(const auto cluster, s.cluster(cluster_kind::trusted));
  if (a.service.empty() == a.trust_authority_cluster.empty())
    return field_error(errc::invalid_argument, "--service",
                       "expected exactly one of --service and --trust-authority-cluster");
  const auto body =
      a.service.empty()
          ? bj::object{{"type", "CLUSTER"}, {"trust_authority_cluster", a.trust_authority_cluster}}
          : bj::object{{"type", "SERVICE"}, {"service", a.service}};
  // Scripts expect one task for each kind, and the ids in the order of --kind.
  if (!s.options().as_task && (a.kinds.size() == 1 || a.kinds == service_arguments().kinds)) {
    const auto only = a.kinds.size() == 1 ? "?kind=" + a.kinds.front() : "";
    const auto gained = s.ask("POST", clusters_path + "/" + cluster + "/services" + only, body);
    // A coordinator of an earlier release does not have this route.
    if (gained || gained.failure().code != errc::not_found) {
      CUSTOS_CHECK(gained);
      if (is_for_people(s)) {
        s.show("The services are assigned. A host that is off gets them when it returns; `custos "
               "services drift` shows which ones are waiting.");
        return {};
      }
      for (const auto& service : gained->is_array() ? gained->get_array() : bj::array())
        s.show(service);
      return {};
    }
  }
  const auto path = infrastructure_path + "trusted-clusters/" + cluster + "/";
  // A host that is off fails the first kind, and must not keep the second from the other hosts.
  result<void> outcome;
  for (const auto& kind : a.kinds) {
    const auto url =
        path + kind + (s.options().as_task ? "/services?custos-catch-up=true" : "/services");
    // The task of the previous kind holds the cluster until it ends.
    auto answer = keep_trying(
        s, [&] { return s.ask("POST", url, body); },
        [](const error& e) { return e.code == errc::revision_conflict; });
    if (!answer && answer.failure().code == errc::already_exists)
      answer = s.ask("PATCH", path + kind + "/services-applied-config");
    if (answer)
      s.show(*answer);
    else if (!passes(answer.failure()))
      return answer.failure();
    else
      outcome = answer.failure();
  }
  return outcome;
}

result<bj::array> list_services(session& s) {
  bj::array out;
  for (const auto service : service_kinds) {
    const auto kind = to_string(service);
    CUSTOS_TRY(const auto list,
               s.ask("POST", infrastructure_path + kind + "/services?action=query", bj::object()));
    for (const auto& one : list.is_array() ? list.get_array() : bj::array()) {
      bj::object row{{"kind", kind}};
      if (const auto* const o = one.if_object(); o != nullptr)
        for (const auto& member : *o)
          row[member.key()] = member.key() == "address" && !is_for_people(s)
                                  ? bj::value(bj::serialize(member.value()))
                                  : member.value();
      out.push_back(std::move(row));
    }
  }
  return out;
}

result<bj::value> forget_registered(session& s, const service_arguments& a) {
  auto answer =
      s.ask("DELETE", infrastructure_path + a.kinds.front() + "/services/" + segment(a.service));
  if (answer || answer.failure().code != errc::not_found)
    return answer;
  s.warn("there is no " + a.kinds.front() + " service " + a.service + ", so nothing has changed");
  return bj::value();
}

void add_services_group(command_set& commands) {
  auto* const group =
      commands.group("services", "Attestation and key services, and the clusters that use them");
  const auto [add, a] = commands.command(
      group, "register", "Register the services of a trust authority cluster", register_services);
  add->add_option("--address", a.addresses, "host:port of every node")->required()->delimiter(',');
  add_file(add, "--service-ca", a.ca, "PEM file: the CA by which hosts verify these services")
      ->required();
  add->add_option("--trust-authority-cluster", a.trust_authority_cluster,
                  "Cluster that offers the services")
      ->required();
  add->add_option("--group", a.group,
                  "Group of the services; services of a group have the same configuration")
      ->capture_default_str();
  add_kind(add, a);

  const auto [use, u] = commands.command(
      group, "use", "Assign services to the hosts of the trusted cluster", use_services);
  use->add_option("--trust-authority-cluster", u.trust_authority_cluster,
                  "All registered services of this cluster");
  use->add_option("--service", u.service, "Id of one registered service");
  add_kind(use, u);

  commands.command(group, "list", "List all registered services", list_services);

  const auto [forget, f] = commands.command(
      group, "forget", "Delete a service from the coordinator's list", forget_registered);
  forget->add_option("service", f.service, "Its id")->required();
  add_kind(forget, f)->required()->expected(1)->description("attestation or kms");
}

const std::string tasks_path = "/api/cis/tasks";

/// VMware's clients need a service by its full name; scripts around this command know the short
/// one.
void shorten_service(bj::value& task) {
  boost::system::error_code missing;
  const auto* const operation = task.find_pointer("/description/id", missing);
  if (operation == nullptr || !operation->is_string())
    return;
  const std::string name(operation->get_string());
  task.get_object()["service"] = name.substr(0, name.rfind('.'));
}

bj::object task_row(std::string_view id, const bj::object& task) {
  return {
      {"task", id},
      {"operation", readable_operation(json::text_of(json::object_of(task, "description"), "id"))},
      {"object", json::text_of(task, "custos_object")},
      {"status", json::value_of(task, "status")},
      {"user", json::value_of(task, "user")},
      {"started", json::value_of(task, "start_time")}};
}

/// Scripts that read the text get the members that they have always got.
void omit_object_in_text(const session& s, bj::value& task) {
  if (task.is_object() && s.options().output != "json")
    task.get_object().stable_erase("custos_object");
}

result<bj::value> list_tasks(session& s) {
  CUSTOS_TRY(auto all, s.ask("GET", tasks_path));
  if (is_for_people(s)) {
    bj::array rows;
    for (const auto& one : json::object_in(all))
      rows.push_back(task_row(one.key(), json::object_in(one.value())));
    return bj::value(std::move(rows));
  }
  if (auto* const by_id = all.if_object())
    for (auto& one : *by_id) {
      shorten_service(one.value());
      omit_object_in_text(s, one.value());
    }
  return all;
}

result<bj::value> show_task(session& s, const std::string& id) {
  CUSTOS_TRY(auto one, s.ask("GET", tasks_path + "/" + segment(id)));
  if (is_for_people(s)) {
    auto shown = task_row(id, json::object_in(one));
    shown["ended"] = json::value_of(json::object_in(one), "end_time");
    shown["progress"] =
        json::value_of(json::object_of(json::object_in(one), "progress"), "message");
    for (const auto* const name : {"result", "error"})
      shown[name] = json::value_of(json::object_in(one), name);
    return bj::value(std::move(shown));
  }
  shorten_service(one);
  omit_object_in_text(s, one);
  return one;
}

void add_task_group(command_set& commands) {
  auto* const group =
      commands.group("task", "Changes that run in the background, started with --task");
  commands.command(group, "list", "List all tasks", list_tasks);
  const auto [show, id] = commands.command(group, "show", "Show a task", show_task);
  show->add_option("task", id, "Its id")->required();
  add_single(commands, group, "cancel", "Cancel a task; hosts that already have the change keep it",
             {"POST", fixed(tasks_path), "Its id", "?action=cancel", "task"});
}

} // namespace

void add_inventory_commands(command_set& commands) {
  add_inventory_group(commands);
  add_services_group(commands);
  add_task_group(commands);
}

} // namespace custos::cli
