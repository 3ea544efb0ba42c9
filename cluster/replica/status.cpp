#include "cluster/replica/status.hpp"

#include "cluster/link/hello.hpp"
#include "messages/clock.hpp"

#include <cstdlib>
#include <set>

namespace custos::cluster::replica {

namespace {

/// Empty as long as challenges and tokens of one node are good at the other.
std::string clock_problem(std::int64_t ahead_ms) {
  const auto seconds = std::abs(ahead_ms) / 1000;
  if (seconds <= clock_skew_s_max)
    return {};
  return "its clock is " + std::to_string(seconds) + " s " +
         (ahead_ms > 0 ? "ahead of" : "behind") + " this node's, and " +
         std::to_string(clock_skew_s_max) +
         " s are allowed: see to the time synchronisation of both";
}

std::string role_name(const replica& own, raft::replica_id id, raft::member_role role) {
  if (id != 0 && id == own.core().leader())
    return "leader";
  return role == raft::member_role::voter ? "voter" : "standby";
}

cluster_member_status member_status_of(const replica& own, const known_member& m,
                                       const std::vector<link::link_status>& links,
                                       milliseconds now) {
  cluster_member_status out;
  out.id = m.id;
  out.node = m.info.name;
  out.role = role_name(own, m.id, m.role);
  out.address = m.info.host + ":" + std::to_string(m.info.port);
  out.url = m.info.url;
  if (m.id == own.self()) {
    out.link = "self";
    out.applied = own.state().applied_index();
    out.revision = own.state().revision();
    out.common_version_newest = cluster_version_newest;
  } else if (const auto seen = own.others().find(m.id); seen != own.others().end()) {
    const auto& view = seen->second;
    if (view.heard_at != 0)
      out.heard_ms_ago = now - view.heard_at;
    out.applied = view.applied;
    out.revision = view.revision;
    out.version = view.program_version;
    out.common_version_newest = view.version_newest;
    out.clock_ahead_ms = view.clock_ahead_ms;
    if (view.agrees == false)
      out.problem = "its state differs from this node's";
    else if (view.clock_ahead_ms)
      out.problem = clock_problem(*view.clock_ahead_ms);
  }
  for (const auto& l : links) {
    if (l.peer.name != m.info.name)
      continue;
    out.link = l.state == link::link_state::up         ? "up"
               : l.state == link::link_state::dialling ? "dialling"
                                                       : "waiting";
    out.certificate_expires = l.peer.certificate_expires;
    if (l.state != link::link_state::up && l.last_error && out.problem.empty())
      out.problem = l.last_error->message;
  }
  const auto committed = own.core().commit_index();
  out.lag = committed > out.applied ? committed - out.applied : 0;
  return out;
}

} // namespace

cluster_status status_of(const replica& own, const std::vector<link::link_status>& links,
                         milliseconds now) {
  const auto& core = own.core();
  const auto& state = own.state();
  const bool votes = raft::is_voter(*core.log().members(), own.self());
  cluster_status out;
  out.id = own.self();
  out.role = role_name(own, out.id, votes ? raft::member_role::voter : raft::member_role::standby);
  out.term = core.term();
  out.committed = core.commit_index();
  out.applied = state.applied_index();
  out.revision = state.revision();
  out.fingerprint = state.fingerprint();
  out.state_hash = crypto::hex(state.state_hash());
  out.common_version = state.version();
  out.log_era = core.era();
  if (const auto trouble = core.trouble())
    out.log_problem = trouble->message;
  for (const auto& m : own.members()) {
    if (m.id == core.live_leader())
      out.leader = m.info.name;
    out.members.push_back(member_status_of(own, m, links, now));
  }
  return out;
}

bool refused_by_majority(const replica& own, const std::vector<link::link_status>& links) {
  std::size_t voters = 0;
  std::set<std::string> refusing;
  for (const auto& l : links)
    if (l.state != link::link_state::up && l.last_error &&
        l.last_error->check == link::check_of(link::refusal_reason::not_a_member))
      refusing.insert(l.peer.name);
  std::size_t refusals = 0;
  for (const auto& [id, other] : own.others()) {
    if (other.member.role != raft::member_role::voter)
      continue;
    ++voters;
    refusals += refusing.contains(other.member.info.name) ? 1U : 0U;
  }
  return refusals > voters / 2;
}

} // namespace custos::cluster::replica
