// The inventory: clusters, and their nodes or hosts.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/hosts/admission.hpp"
#include "actors/coordinator/inventory/audit_details.hpp"
#include "actors/coordinator/inventory/member_documents.hpp"
#include "actors/coordinator/rooms.hpp"
#include "messages/host_identity.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

const char* cluster_type_name(cluster_type type) {
  return type == cluster_type::trusted ? "trusted" : "trust-authority";
}

bj::value ids_of(const added_members& added) {
  if (!added.many)
    return bj::string(added.members.front().id);
  bj::array out;
  for (const auto& m : added.members)
    out.emplace_back(m.id);
  return out;
}

/// What a node says of itself, and beside it what it says of its cluster.
void add_view(bj::object& statuses, const std::string& node, const cluster_view& view) {
  auto* const one = statuses.if_contains(node);
  if (one == nullptr)
    return;
  bj::array problems;
  for (const auto& m : view.members)
    if (!m.problem.empty())
      problems.emplace_back(m.node + ": " + m.problem);
  auto& about = one->get_object();
  if (view.common_version != 0)
    about["common_version"] = view.common_version;
  if (!problems.empty())
    about["problems"] = std::move(problems);
}

/// Of whatever type it is.
result<cluster_info> cluster_of(const rooms& in, const call& c) {
  auto found = in.known->cluster(c.at("cluster"), cluster_type::trusted);
  return found ? found : in.known->cluster(c.at("cluster"), cluster_type::trust_authority);
}

result<member> member_of_call(const rooms& in, const call& c) {
  if (auto found = in.known->find_member(c.at("cluster"), c.at("member")))
    return *std::move(found);
  return no_such("member");
}

/// Each member gets an audit record of its own, because thousands do not fit into one. The last
/// member's record is that of the call.
void record_added(const rooms& in, call& c, const std::vector<member>& added) {
  for (const auto& m : added) {
    c.about.object = m.cluster + "/" + m.id;
    c.forget_changes();
    c.note_changes(member_difference(nullptr, &m));
    if (&m != &added.back())
      in.audit(c.about.ended(result<void>()));
  }
}

async<reply> add_members(const rooms& in, call& c, const added_members& added) {
  if (in.known->cluster(c.at("cluster"), cluster_type::trusted)) {
    for (const auto& host : added.members)
      CUSTOS_CO_CHECK(check_new_host_name(host.id, "/id"));
    CUSTOS_CO_CHECK(co_await approve_unknown_tpms(in, c.run, added.members));
  }
  CUSTOS_CO_CHECK(in.known->add_members(added.members, c.runs_again()));
  record_added(in, c, added.members);
  // A host added gets the desired state; that it is away now does not undo that it is a member.
  const auto cluster = c.at("cluster");
  if (in.known->cluster(cluster, cluster_type::trusted)) {
    co_await admit_new_members(in, added.members, admission_by::addition);
    if (auto said = co_await in.trusted.remediate(c.run, cluster, added.members))
      c.targets = *std::move(said);
  }
  co_return ids_of(added);
}

/// Puts a host in quarantine at every trust authority that knows it, one after another: each is a
/// change of another cluster's configuration. Ends with those clusters.
async<bj::array> revoke(const rooms& in, const call& c, std::string host, bj::array& warnings) {
  const protocol::host_decision decision{c.principal, in.now()};
  const auto entry = trusted_host(*in.known, host);
  bj::array done;
  auto clusters = in.authorities.ids();
  for (auto cluster = clusters.rbegin(); cluster != clusters.rend(); ++cluster) {
    if (in.known->members(*cluster).empty())
      continue;
    CUSTOS_CO_TRY(auto nodes, in.authorities.nodes_of(*cluster));
    nodes.work_for(c.run);
    CUSTOS_CO_TRY(const auto known, co_await read_host_objects(nodes, host));
    if (!entry && (known.quarantine.empty() || known.quarantined().removed))
      continue;
    if (entry)
      CUSTOS_CO_CHECK(in.known->keep_last_tpm(*entry, known.last_tpm()));
    host_rules rules;
    if (known.binding.empty()) {
      CUSTOS_CO_TRY(rules, co_await read_host_rules(nodes));
    }
    CUSTOS_CO_CHECK(co_await nodes.write_all(plan_removal(known, rules, decision)));
    if (known.binding.empty() && !known.has_identities)
      continue;
    done.emplace_back(*cluster);
    const auto effect = "serve " + host;
    const auto missed = co_await in.authorities.warn_of_missed_nodes(*cluster, effect);
    warnings.insert(warnings.end(), missed.begin(), missed.end());
  }
  co_return done;
}

/// The same host under another id, which keeps its services.
std::optional<member> other_entry_of(const inventory& known, const member& host) {
  const bool is_shared = !known.other_with_certificate(host).empty();
  for (const auto& cluster : known.clusters())
    if (cluster.type == cluster_type::trusted &&
        (is_shared || (cluster.id != host.cluster && known.find_member(cluster.id, host.id))))
      for (auto& m : known.members(cluster.id))
        if ((m.id != host.id || m.cluster != host.cluster) && is_same_host(m, host))
          return std::move(m);
  return std::nullopt;
}

/// First the host's tokens lose their worth, then it loses what it was told, then it is forgotten
/// here: so a removal that was cut short can be repeated.
async<reply> remove_host(const rooms& in, const call& c, member host) {
  const auto& run = c.run;
  bj::array warnings;
  CUSTOS_CO_TRY(auto clusters, co_await revoke(in, c, host.id, warnings));
  bj::object told{{"stripped", false}, {"quarantined_in", std::move(clusters)}};
  if (!warnings.empty())
    told["warnings"] = std::move(warnings);
  if (const auto other = other_entry_of(*in.known, host)) {
    CUSTOS_CO_CHECK(in.known->remove_member(host.cluster, host.id));
    told["details"] = "the same host is also " + other->id + " in " + other->cluster +
                      ", and keeps its services as that";
    co_return told;
  }
  const auto alone = std::vector<member>(1, host);
  const auto stripped = co_await in.trusted.strip(run, host.cluster, alone);
  auto failed = stripped ? failure_of(*stripped) : std::optional(stripped.failure());
  told["stripped"] = !failed;
  if (!failed) {
    const auto left = co_await in.calls.any(run, alone, {"DELETE", "/host/v1/membership"});
    if (!left && left.failure().code != errc::not_found) // of a version that joins nobody
      failed = left.failure();
  }
  if (failed)
    told["details"] = failed->message;
  CUSTOS_CO_CHECK(in.known->remove_member(host.cluster, host.id));
  co_return told;
}

async<reply> remove_member(const rooms& in, call& c) {
  const auto cluster = c.at("cluster");
  const auto found = member_of_call(in, c);
  if (found)
    c.note_changes(member_difference(&*found, nullptr));
  if (found && in.known->cluster(cluster, cluster_type::trusted))
    co_return co_await remove_host(in, c, *found);
  if (!found && is_host_name(c.at("member")) && !trusted_host(*in.known, c.at("member")) &&
      in.known->cluster(cluster, cluster_type::trusted)) {
    // A host in quarantine that is no member, such as one that an earlier release has removed.
    bj::array warnings;
    CUSTOS_CO_TRY(const auto clusters, co_await revoke(in, c, c.at("member"), warnings));
    bj::object out;
    out["stripped"] = false;
    out["details"] = "it is no member";
    out["quarantined_in"] = clusters;
    if (!clusters.empty())
      co_return out;
  }
  if (found || !c.runs_again())
    CUSTOS_CO_CHECK(in.known->remove_member(cluster, c.at("member")));
  co_return reply();
}

async<reply> read_statuses(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto cluster, cluster_of(in, c));
  const bool hosts = cluster.type == cluster_type::trusted;
  cluster_views views;
  if (!hosts)
    views = co_await in.authorities.look_at(nullptr, cluster.id);
  const auto said =
      co_await in.calls.all(nullptr, in.known->members(cluster.id),
                            {"GET", hosts ? "/host/v1/status" : "/config/v1/status"}, c.patience);
  auto statuses = statuses_of(cluster.type, said, [&](const std::string& member) {
    return in.events->silent_since(cluster.id, member);
  });
  for (const auto& [node, view] : views)
    add_view(statuses, node, view);
  co_return statuses;
}

/// Members as `custos export` writes them and `custos apply` changes them.
void add_configured_members(operations& to, const rooms& in, const std::string& configured) {
  to.read({"GET", configured, "", p::read_inventory,
           "Nodes or hosts of a cluster, with their certificates"},
          [&in](call& c) -> async<reply> {
            bj::array list;
            for (const auto& m : in.known->members(c.at("cluster")))
              list.push_back(bj::object{
                  {"name", m.id},
                  {"object", bj::object{{"url", m.url}, {"certificate", m.certificate}}}});
            co_return list;
          });
  to.change(
      {"PUT", configured + "/{member}", "custos:Members.update", p::manage_inventory,
       "Changes the address or the certificate of a node or host"},
      [](call& c) { return read_changed_member(c.request.body, c.at("cluster"), c.at("member")); },
      [&in](call& c, const member& m) -> async<reply> {
        CUSTOS_CO_TRY(const auto before, member_of_call(in, c));
        CUSTOS_CO_CHECK(in.known->change_member(m));
        c.note_changes(member_difference(&before, &m));
        co_return reply();
      });
}

} // namespace

void add_inventory_operations(operations& to, const rooms& in) {
  const std::string clusters = "/custos/v1/clusters";
  to.read({"GET", clusters, "", p::read_inventory, "All clusters"}, [&in](call&) -> async<reply> {
    bj::array out;
    for (const auto& c : in.known->clusters())
      out.push_back(bj::object{{"id", c.id}, {"type", cluster_type_name(c.type)}});
    co_return out;
  });
  to.change(
      {"POST", clusters, "custos:Clusters.create", p::manage_inventory, "Adds a cluster", 201},
      read_cluster, [&in](call& c, const cluster_info& added) -> async<reply> {
        c.about.object = added.id;
        c.note_change("type", nullptr, cluster_type_name(added.type));
        if (!c.runs_again() || !in.known->cluster(added.id, added.type))
          CUSTOS_CO_CHECK(in.known->add_cluster(added));
        co_return reply(added.id);
      });
  const auto members = clusters + "/{cluster}/members";
  to.read({"GET", members, "", p::read_inventory, "Nodes or hosts of a cluster"},
          [&in](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto cluster, cluster_of(in, c));
            bj::array out;
            for (const auto& m : in.known->members(cluster.id))
              out.push_back(bj::object{{"id", m.id}, {"url", m.url}});
            co_return out;
          });
  to.change(
      {"POST", members, "custos:Members.create", p::manage_inventory,
       "Adds one node or host, or all that are listed in `members`", 201},
      [](call& c) { return read_members(c.request.body, c.at("cluster")); },
      [&in](call& c, const added_members& added) -> async<reply> {
        co_return co_await add_members(in, c, added);
      });
  to.change({"DELETE", members + "/{member}", "custos:Members.delete", p::manage_inventory,
             "Removes a node or host; a host loses its services and is put in quarantine"},
            [&in](call& c) { return remove_member(in, c); });
  to.read({"GET", clusters + "/{cluster}/status", "", p::read_inventory,
           "The status that each node or host reports"},
          [&in](call& c) { return read_statuses(in, c); });
  to.change(
      {"POST", members + "/{member}/attest", "custos:Members.attest",
       or_operator(p::manage_inventory), "Makes a host attest again immediately", 200, false},
      [&in](call& c) { return member_of_call(in, c); },
      [&in](call& c, const member& host) -> async<reply> {
        CUSTOS_CO_CHECK(co_await in.calls.any(c.run, std::vector<member>(1, host),
                                              {"POST", "/host/v1/attest"}));
        co_return reply();
      });
  add_configured_members(to, in, clusters + "/{cluster}/configuration/members");
}

} // namespace custos::coordinator
