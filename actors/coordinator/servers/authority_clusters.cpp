#include "actors/coordinator/servers/authority_clusters.hpp"

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/fan_out/linearizable_status.hpp"
#include "actors/coordinator/hosts/admission.hpp"
#include "actors/coordinator/hosts/host_changes.hpp"
#include "actors/coordinator/inventory/audit_details.hpp"
#include "messages/causes.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <iterator>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// Answers of nodes are of different moments while somebody else changes the configuration.
constexpr unsigned rounds_max = 5;
constexpr std::chrono::seconds follower_patience{2};

/// Describes for the audit log how the inventory, which had the nodes `before`, followed a cluster.
std::string followed_detail(const std::vector<member>& before, const member_changes& changes) {
  std::vector<audit::member_change> all;
  const auto add = [&all](const std::string& id, const member* from, const member* to) {
    std::ranges::move(member_difference(from, to, id + "."), std::back_inserter(all));
  };
  for (const auto& m : changes.added)
    add(m.id, nullptr, &m);
  for (const auto& m : changes.moved)
    if (const auto old = member_named(before, m.id))
      add(m.id, &*old, &m);
  for (const auto& m : changes.removed)
    add(m.id, &m, nullptr);
  return audit::record_details{changes.text()}.add(std::move(all)).text();
}

} // namespace

result<cluster_nodes> authority_clusters::nodes_of(const std::string& cluster) const {
  CUSTOS_TRY(const auto known, ports_.known->cluster(cluster, cluster_type::trust_authority));
  auto nodes = ports_.known->members(known.id);
  if (nodes.empty())
    return field_error(errc::unavailable, "cluster", "the cluster has no nodes in the inventory");
  return cluster_nodes(calls_, std::move(nodes));
}

std::vector<std::string> authority_clusters::ids() const {
  std::vector<std::string> out;
  for (const auto& c : ports_.known->clusters())
    if (c.type == cluster_type::trust_authority)
      out.push_back(c.id);
  return out;
}

std::vector<authority_clusters::named_node> authority_clusters::all_nodes() const {
  std::vector<named_node> out;
  std::map<std::string, unsigned> uses;
  for (const auto& cluster : ids())
    for (const auto& m : ports_.known->members(cluster)) {
      out.push_back({m.id, m});
      ++uses[m.id];
    }
  for (auto& one : out)
    if (uses[one.at.id] > 1)
      one.host += "." + one.at.cluster;
  return out;
}

async<bool> authority_clusters::is_enabled(task_ptr run, std::string cluster) const {
  auto nodes = nodes_of(cluster);
  if (!nodes)
    co_return false;
  nodes->work_for(std::move(run));
  CUSTOS_CO_TRY(const auto settings, co_await nodes->read("settings", "settings"));
  co_return cluster::decode_object<attestation_settings>(settings).services_enabled;
}

async<target_outcomes> authority_clusters::enable(task_ptr run, cluster_nodes nodes,
                                                  bool enabled) const {
  CUSTOS_CO_CHECK(co_await edit_stored<attestation_settings>(
      nodes, "settings", [enabled](auto& settings) { settings->services_enabled = enabled; }));
  co_return co_await bring_up_to_date(std::move(run), nodes.all().front().cluster, 1);
}

async<authority_clusters::quarantine_outcome>
authority_clusters::quarantine(task_ptr run, std::string cluster, std::string host, bool on,
                               protocol::host_decision decision) const {
  CUSTOS_CO_TRY(auto nodes, nodes_of(cluster));
  nodes.work_for(std::move(run));
  CUSTOS_CO_TRY(auto known, co_await read_host_objects(nodes, host));
  const bool is_member = trusted_host(*ports_.known, host).ok();
  bool is_known = !known.binding.empty() || !known.quarantine.empty() ||
                  ((is_member || !known.forgotten.empty()) && known.has_identities);
  if (!is_known && known.has_identities) {
    http::call get("GET", "/attestation/v1/hosts/" + host);
    const auto verdicts = co_await nodes.ask_all(std::move(get));
    is_known = std::ranges::any_of(verdicts, &target_outcome::ok);
  }
  if (!is_known)
    co_return no_such_object("", "there is no hosts/" + host);
  const bool was_on = known.is_shut_out();
  auto written = co_await nodes.write_all(plan_quarantine(known, on, is_member, decision));
  if (!written && written.failure().code == errc::forbidden && !known.forgotten.empty()) {
    known.forgotten.clear(); // That TPM belongs to another host by now.
    written = co_await nodes.write_all(plan_quarantine(known, on, is_member, decision));
  }
  CUSTOS_CO_CHECK(written);
  // A follower that has not applied the change yet would still serve the host. A node that does not
  // answer is no reason to fail, because the change is committed.
  const auto effect = (on ? "serve " : "refuse ") + host;
  auto warnings = co_await warn_of_missed_nodes(cluster, effect);
  if (const auto lost = on ? why_reason_is_not_kept(known, decision) : ""; !lost.empty())
    add_warning(nodes, lost + (ports_.tasks ? ", so this reason is only in the audit log"
                                            : ", and no coordinator answers, so the reason was not "
                                              "recorded"));
  if (on && known.binding.empty() && known.forgotten.empty() && known.quarantined().keys.empty())
    add_warning(nodes, "no TPM is known for " + host +
                           ", so the quarantine covers only this name. Check `custos host list` "
                           "for the same machine under another one");
  if (on && known.has_identities && !known.binding.empty() && known.bound().other_keys.empty())
    if (const auto settings = co_await nodes.read("settings", "settings");
        settings && has_open_enrolment(*settings))
      add_warning(nodes, "only one endorsement key of " + host +
                             " is known, so it could enrol again with another. Prevent that with "
                             "`custos trust settings --open-enrolment false`");
  co_return quarantine_outcome{was_on, std::move(warnings)};
}

later<std::vector<std::string>> authority_clusters::warn_of_missed_nodes(std::string cluster,
                                                                         std::string effect) const {
  std::vector<std::string> out;
  auto nodes = nodes_of(cluster);
  if (!nodes)
    co_return out; // The cluster has none.
  nodes->wait_at_most(follower_patience);
  const auto answers = co_await nodes->ask_all(linearizable_status());
  for (const auto& answer : answers)
    if (!answer.ok)
      out.push_back("the node " + answer.target + " has not confirmed this, and may " + effect +
                    " until it catches up. If it is running, stop or reconnect it");
  co_return out;
}

std::string authority_clusters::own_id(const std::string& cluster) const {
  const auto kept = ports_.known->cluster(cluster, cluster_type::trust_authority);
  const std::lock_guard guard(mutex_);
  if (const auto found = own_ids_.find(cluster); found != own_ids_.end())
    return found->second;
  return kept ? kept->own_id : std::string();
}

/// Whoever reads neither waits for the disk nor fills its queue: it is tried once after each start.
void authority_clusters::remember_id(const std::string& cluster, const std::string& id) const {
  if (const std::lock_guard guard(mutex_); std::exchange(own_ids_[cluster], id) == id)
    return;
  const auto kept = ports_.known->cluster(cluster, cluster_type::trust_authority);
  if (!kept || kept->own_id == id)
    return;
  if (!kept->own_id.empty())
    calls_.forget_revision(cluster);
  ports_.actor.begin([this, cluster, id] {
    if (const auto written = ports_.known->set_own_id(cluster, id); !written)
      ports_.audit({"coordinator", "", "custos:Members.follow", cluster, "storage-failure",
                    written.failure().message});
  });
}

later<cluster_views> authority_clusters::look_at(task_ptr run, std::string cluster,
                                                 std::chrono::milliseconds patience) const {
  // The answers cannot list a node that is added while they are on their way.
  const auto asked = ports_.known->members(cluster);
  const auto answers = co_await calls_.all(run, asked, {"GET", "/cluster/v1/status"}, patience);
  auto views = cluster_views_of(answers);
  if (const auto id = cluster_id_of(views); !id.empty())
    remember_id(cluster, id);
  auto changes = changes_of(asked, views);
  if (!changes.moved.empty()) {
    const auto said =
        co_await calls_.all(run, changes.moved, {"GET", "/cluster/v1/status"}, patience);
    auto found = cluster_views_of(said);
    changes.moved = proved(changes.moved, found, cluster_id_of(views));
    for (const auto& m : changes.moved)
      views[m.id] = std::move(found[m.id]);
  }
  if (!changes.empty()) {
    const auto apply = [&] {
      follow(cluster, changes);
      return result<void>();
    };
    // follow() audits its own failures.
    std::ignore = co_await hand_to_actor(ports_, apply);
  }
  co_return views;
}

void authority_clusters::follow(const std::string& cluster, const member_changes& changes) const {
  const auto detail = followed_detail(ports_.known->members(cluster), changes);
  std::string refused;
  const auto apply = [&refused](const result<void>& r) {
    // Somebody else was first: then it is as it should be.
    if (!r && r.failure().code != errc::already_exists && r.failure().code != errc::not_found)
      refused = r.failure().message;
  };
  for (const auto& m : changes.added)
    apply(ports_.known->add_member(m));
  for (const auto& m : changes.moved)
    apply(ports_.known->change_member(m));
  for (const auto& m : changes.removed)
    apply(ports_.known->remove_member(cluster, m.id));
  ports_.audit({"coordinator", "", "custos:Members.follow", cluster,
                refused.empty() ? "ok" : "storage-failure", refused.empty() ? detail : refused});
}

later<target_outcomes> authority_clusters::bring_up_to_date(task_ptr run, std::string cluster,
                                                            unsigned attempts) const {
  const auto get = linearizable_status();
  for (;; --attempts) {
    auto answers = co_await calls_.all(run, ports_.known->members(cluster), get);
    calls_.saw_revision(cluster, answers);
    if (attempts <= 1 || of_one_revision(answers))
      co_return answers;
  }
}

async<authority_clusters::remediated> authority_clusters::remediate(task_ptr run,
                                                                    std::string cluster) const {
  const auto before = co_await look_at(run, cluster);
  auto after = co_await bring_up_to_date(run, cluster, rounds_max);
  if (std::none_of(after.begin(), after.end(), [](const auto& o) { return o.ok; }))
    if (auto failed = failure_of(after))
      co_return *std::move(failed);
  auto report = remediation_of(before, after);
  co_return remediated{std::move(report), std::move(after)};
}

} // namespace custos::coordinator
