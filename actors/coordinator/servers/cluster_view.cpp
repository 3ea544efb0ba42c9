#include "actors/coordinator/servers/cluster_view.hpp"

#include "actors/coordinator/fan_out/answered_document.hpp"
#include "adapters/http/http.hpp"
#include "messages/protocol/cluster_report.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t view_bytes_max = 4U << 20U;

std::optional<protocol::cluster_report> cluster_report_in(const target_outcome& outcome) {
  return answered_document<protocol::cluster_report>(outcome, view_bytes_max);
}

/// "https://host" and "https://host:443/" are one place.
bool same_place(const std::string& a, const std::string& b) {
  const auto left = http::parse_url(a);
  const auto right = http::parse_url(b);
  return left && right && left->host == right->host && left->port == right->port;
}

/// A removed node can claim any index, so most of the answering members must list it.
bool is_acknowledged(const std::string& id, const cluster_views& views) {
  const auto& node = views.at(id).node;
  if (std::ranges::count(views, node, [](const auto& one) { return one.second.node; }) > 1 &&
      id != node)
    return false; // It uses the name of another member.
  int balance = 0;
  for (const auto& [other, view] : views)
    if (view.current && !view.members.empty())
      balance += std::ranges::count(view.members, node, &cluster_view::listed::node) != 0 ? 1 : -1;
  return balance > 0;
}

/// Whose word counts on who belongs to the cluster; null: nobody's.
const cluster_views::value_type* newest_of(const cluster_views& views) {
  const cluster_views::value_type* out = nullptr;
  for (const auto& one : views)
    if (one.second.current && is_acknowledged(one.first, views) &&
        (out == nullptr || one.second.committed > out->second.committed))
      out = &one;
  return out;
}

bool is_node(const member& m, const cluster_view::listed& node, const cluster_views& views) {
  if (const auto said = views.find(m.id); said != views.end())
    return said->second.node == node.node;
  return m.id == node.node || same_place(m.url, node.url);
}

} // namespace

std::optional<cluster_view> cluster_view_of(const target_outcome& o) {
  const auto answer = cluster_report_in(o);
  if (!answer)
    return std::nullopt;
  cluster_view out;
  out.cluster_id = answer->cluster_id;
  out.node = answer->node;
  if (out.cluster_id.empty() || out.node.empty())
    return std::nullopt;
  out.problem = answer->problem;
  const auto& role = answer->role;
  const bool member = role == "leader" || role == "voter" || role == "standby";
  out.current = member && out.problem.empty() && !answer->leader.empty();
  out.committed = answer->committed_index;
  out.revision = answer->revision;
  out.fingerprint = answer->fingerprint;
  out.common_version = answer->common_version;
  for (const auto& m : answer->members)
    if (!m.node.empty())
      out.members.push_back({m.node, m.url, m.problem});
  for (auto& m : out.members)
    if (m.node == out.node && m.problem.empty())
      m.problem = answer->log_problem;
  return out;
}

cluster_views cluster_views_of(const target_outcomes& outcomes) {
  cluster_views out;
  for (const auto& o : outcomes)
    if (auto view = cluster_view_of(o))
      out.emplace(o.target, *std::move(view));
  return out;
}

std::string cluster_id_of(const cluster_views& views) {
  std::string out;
  for (const auto& [id, view] : views) {
    if (!out.empty() && out != view.cluster_id)
      return {};
    out = view.cluster_id;
  }
  return out;
}

std::string member_changes::text() const {
  std::string out;
  const auto tell = [&out](const char* what, const std::vector<member>& list) {
    for (const auto& m : list)
      out.append(out.empty() ? "" : "; ").append(what).append(m.id);
  };
  tell("added ", added);
  tell("removed ", removed);
  tell("moved ", moved);
  return out;
}

member_changes changes_of(const std::vector<member>& known, const cluster_views& views) {
  member_changes out;
  const auto* const newest = newest_of(views);
  // Members of two clusters under one name: which of them is meant is not ours to say.
  if (newest == nullptr || newest->second.members.empty() || cluster_id_of(views).empty())
    return out;
  const auto teller = std::find_if(known.begin(), known.end(),
                                   [&](const member& m) { return m.id == newest->first; });
  if (teller == known.end())
    return out;
  std::set<std::string> stay;
  for (const auto& node : newest->second.members) {
    const auto found = std::find_if(known.begin(), known.end(),
                                    [&](const member& m) { return is_node(m, node, views); });
    if (found != known.end()) {
      stay.insert(found->id);
      const bool answers = views.find(found->id) != views.end();
      if (!answers && !node.url.empty() && !same_place(found->url, node.url))
        out.moved.push_back({found->id, found->cluster, node.url, found->certificate});
    } else if (!node.url.empty())
      out.added.push_back({node.node, teller->cluster, node.url, teller->certificate});
  }
  for (const auto& m : known)
    if (stay.count(m.id) == 0)
      out.removed.push_back(m);
  return out;
}

std::vector<member> proved(const std::vector<member>& moved, const cluster_views& found,
                           std::string_view cluster_id) {
  std::vector<member> out;
  for (const auto& m : moved)
    if (const auto said = found.find(m.id);
        said != found.end() && said->second.node == m.id && said->second.cluster_id == cluster_id)
      out.push_back(m);
  return out;
}

bool of_one_revision(const target_outcomes& after) {
  std::set<std::uint64_t> revisions;
  for (const auto& o : after)
    if (const auto answer = cluster_report_in(o))
      revisions.insert(answer->revision);
  return revisions.size() <= 1;
}

namespace {

struct node_state {
  std::uint64_t revision = 0;
  std::string fingerprint;
};

/// What most nodes have at the newest revision: the one that differs from it is to be rebuilt.
node_state common_state(const std::map<std::string, node_state>& states) {
  std::map<std::pair<std::uint64_t, std::string>, std::size_t> counts;
  for (const auto& [id, s] : states)
    ++counts[{s.revision, s.fingerprint}];
  node_state out;
  std::size_t most = 0;
  for (const auto& [state, count] : counts)
    if (state.first > out.revision || (state.first == out.revision && count > most)) {
      out = {state.first, state.second};
      most = count;
    }
  return out;
}

findings judge_node(const node_state& now, const node_state& all, const cluster_view* before) {
  findings out;
  if (now.revision < all.revision)
    out.push_back({health::warning, "is at revision " + std::to_string(now.revision) +
                                        ", the others at " + std::to_string(all.revision)});
  else if (now.fingerprint != all.fingerprint)
    out.push_back({health::error,
                   "has another configuration at the same revision: rebuild it from the others "
                   "with \"custos cluster join --replace\""});
  else if (before != nullptr && before->revision < now.revision)
    out.push_back({health::ok, "was at revision " + std::to_string(before->revision)});
  return out;
}

} // namespace

bj::object remediation_of(const cluster_views& before, const target_outcomes& after) {
  std::map<std::string, node_state> states;
  for (const auto& o : after)
    if (const auto answer = cluster_report_in(o))
      states[o.target] = {answer->revision, answer->fingerprint};
  const auto all = common_state(states);
  findings whole;
  bj::array nodes;
  for (const auto& o : after) {
    bj::object node{{"node", o.target}};
    findings found;
    if (const auto state = states.find(o.target); state != states.end()) {
      const auto was = before.find(o.target);
      found = judge_node(state->second, all, was == before.end() ? nullptr : &was->second);
      node["revision"] = state->second.revision;
      node["fingerprint"] = state->second.fingerprint;
    } else {
      found.push_back({health::warning, o.ok ? "answered with something else than its revision"
                                             : "was not brought up to date: " + o.message});
    }
    node["health"] = health_of(found);
    node["details"] = messages_of(found);
    nodes.push_back(std::move(node));
    for (auto& one : found)
      if (one.how > health::ok)
        whole.push_back({one.how, o.target + ": " + one.what});
  }
  return {{"health", health_of(whole)},
          {"details", messages_of(whole)},
          {"revision", all.revision},
          {"fingerprint", all.fingerprint},
          {"nodes", std::move(nodes)}};
}

} // namespace custos::coordinator
