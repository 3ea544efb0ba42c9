#include "actors/audit/changes/logged_change.hpp"

#include "actors/audit/copies.hpp"
#include "actors/audit/open_changes.hpp"
#include "actors/audit/strangers.hpp"

#include <algorithm>

namespace custos::audit {

namespace {

/// Reads a node's record of an approval, a withdrawal or a forgotten host. Its detail describes the
/// boot, and ends with the person and the task if the coordinator made the call.
config_change host_change_of(const audit_record& r) {
  const auto behalf = std::min(r.detail.rfind(R"({"for":)"), r.detail.size());
  auto out = config_change_of(r.detail.substr(behalf));
  auto boot = r.detail.substr(0, behalf);
  boot.erase(boot.find_last_not_of(' ') + 1);
  if (r.action == "host.approve")
    out.members.push_back({"approved_boot", nullptr, boost::json::string(boot)});
  else if (r.action == "host.withdraw")
    out.members.push_back({"approved_boot", boost::json::string(boot), nullptr});
  else if (const auto colon = boot.find(": "); r.action == "host.reject" && colon != boot.npos)
    out.members.push_back({"reason", nullptr, boost::json::string(boot.substr(colon + 2))});
  return out;
}

/// For these calls the coordinator records the intent, and the nodes only its consequences.
bool is_described_by_coordinator(const logged_change& c) {
  constexpr std::array services{"custos:Hosts.", "custos:Members.", "custos:Keys.",
                                "custos:Administrators.", "custos.kms:Providers."};
  return c.node.empty() &&
         std::ranges::any_of(services, [&c](const char* one) { return c.action.starts_with(one); });
}

} // namespace

std::string logged_change::name() const {
  const auto rest = object.substr(object.find('/') + 1);
  return rest.substr(0, rest.find('/'));
}

const member_change& logged_change::member(std::string_view wanted) const {
  static const member_change unchanged;
  const auto found = std::ranges::find(details.members, wanted, &member_change::member);
  return found == details.members.end() ? unchanged : *found;
}

std::string node_of_log(const std::string& log) {
  return log == "coordinator" || log.starts_with(coordinator_log_prefix) ? std::string() : log;
}

bool is_change(const std::string& node, const audit_record& record) {
  if (record.outcome != "ok" && record.outcome != unknown_outcome)
    return false;
  if (!node.empty())
    return std::ranges::any_of(node_change_actions, [&record](std::string_view pattern) {
      return record.action.starts_with(pattern.substr(0, pattern.size() - 1));
    });
  return record.action != "custos:Hosts.challengeTpm" && !record.action.starts_with("session.") &&
         !record.action.starts_with("http.") && !record.action.starts_with("audit.");
}

logged_change change_of(const std::string& node, const logged_record& logged) {
  const auto& r = logged.record;
  logged_change out{logged.time, r.actor, node, r.action, r.object, {}, r.actor};
  // The detail of any other record may quote what a stranger has sent.
  if (!is_change(node, r))
    return out;
  out.is_unconfirmed = r.outcome == unknown_outcome;
  if (r.action.starts_with("host.") && !node.empty())
    out.details = host_change_of(r);
  else if (node.empty() || out.is_configuration() || r.detail.starts_with('{'))
    out.details = config_change_of(r.detail);
  if (!node.empty() && r.actor != coordinator_actor) {
    out.details.task.clear();
    if (auto claimed = std::exchange(out.details.on_behalf_of, {}); claimed != r.actor)
      out.claimed_for = std::move(claimed);
  }
  if (!out.details.on_behalf_of.empty())
    out.who = out.details.on_behalf_of;
  return out;
}

bool is_routine(const logged_change& change) {
  constexpr std::array<std::string_view, 10> actions{
      "custos:Hosts.join",     "custos:Hosts.configure",   "custos:Hosts.challengeTpm",
      "custos:Members.attest", "cluster.check_log",        "provider.make_native_key",
      "provider.client-key",   "coordinator.backup_night", "coordinator.backup_stored",
      "cluster.backup_stored"};
  if (std::ranges::find(actions, change.action) != actions.end())
    return change.member("problem").to.is_null();
  // The coordinator admits each host that joins.
  return change.who == "coordinator" &&
         (change.action == "custos:Hosts.admit" ||
          (change.details.created && change.object.starts_with("hosts/")));
}

std::string host_of(const logged_change& change) {
  const auto& action = change.action;
  if (change.node.empty())
    return action.starts_with("custos:Hosts.") || action.starts_with("custos:Members.")
               ? change.name()
               : std::string();
  if (change.is_configuration())
    return change.object.starts_with("hosts/") || change.object.starts_with("host-boots/")
               ? change.name()
               : std::string();
  const bool is_anonymous = change.who == nobody;
  if (action.starts_with("host.") || (is_anonymous && action.starts_with("attest.")))
    return change.object;
  const bool is_call_of_host =
      action.starts_with("attest.") || action.starts_with("key.") || action == "token.login";
  return is_call_of_host && !is_anonymous ? change.who : std::string();
}

void task_records::add(const logged_change& change) {
  if (change.details.task.empty())
    return;
  if (is_described_by_coordinator(change))
    described_by_coordinator_.insert(change.details.task);
  else if (!change.node.empty())
    described_by_node_.insert(change.details.task);
}

bool task_records::is_repetition(const logged_change& change) const {
  if (change.node.empty())
    return !is_described_by_coordinator(change) && described_by_node_.contains(change.details.task);
  return described_by_coordinator_.contains(change.details.task);
}

std::vector<logged_change> distinct_changes(std::vector<logged_change> all) {
  task_records tasks;
  for (const auto& one : all)
    tasks.add(one);
  std::erase_if(all, [&tasks](const logged_change& one) { return tasks.is_repetition(one); });
  std::ranges::stable_sort(all, {}, &logged_change::time);
  return all;
}

} // namespace custos::audit
