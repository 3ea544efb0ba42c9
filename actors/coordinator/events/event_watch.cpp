#include "actors/coordinator/events/event_watch.hpp"

#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/protocol/host_documents.hpp"
#include "messages/protocol/overview.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using protocol::name_of;

namespace {

const std::string accepted_text = "accepted";
constexpr std::int64_t certificates_interval_s = 3600;
constexpr std::int64_t seconds_a_day = 86400;
constexpr std::array<std::int64_t, 3> days_before_end{1, 7, 30};

} // namespace

void event_watch::task_changed(const task& t) const {
  bj::object data{{"task", t.id},
                  {"operation", t.operation},
                  {"cluster", t.cluster},
                  {"user", t.user},
                  {"status", to_string(t.state)},
                  {"completed", t.progress.completed},
                  {"total", t.progress.total}};
  if (t.failure)
    data["error"] = t.failure->message;
  to_->publish("task", data);
}

void event_watch::member_changed(const member& m, bool added) {
  {
    const std::lock_guard guard(mutex_);
    silent_.erase({m.cluster, m.id});
  }
  to_->publish("member", {{"cluster", m.cluster},
                          {"member", m.id},
                          {"url", m.url},
                          {"change", added ? "added" : "removed"}});
}

std::int64_t event_watch::silent_since(const std::string& cluster,
                                       const std::string& member) const {
  const std::lock_guard guard(mutex_);
  const auto found = silent_.find({cluster, member});
  return found == silent_.end() ? 0 : found->second;
}

void event_watch::answered(const std::string& cluster, const target_outcome& o, std::int64_t now) {
  const bool answers = o.status != 0;
  {
    const std::lock_guard guard(mutex_);
    // Assume a member is reachable until a call to it fails.
    const auto [known, first] = silent_.try_emplace({cluster, o.target}, 0);
    if ((known->second == 0) == answers)
      return;
    known->second = answers ? 0 : now;
  }
  bj::object data{{"cluster", cluster}, {"member", o.target}, {"answers", answers}};
  if (!answers)
    data["message"] = o.message;
  to_->publish("health", data);
}

bool event_watch::wants_certificates(std::int64_t now) {
  const std::lock_guard guard(mutex_);
  if (now - certificates_listed_ < certificates_interval_s)
    return false;
  certificates_listed_ = now;
  return true;
}

void event_watch::certificates_listed(const std::vector<bj::object>& all, std::int64_t now) {
  for (const auto& one : all) {
    const auto certificate = protocol::decode<protocol::certificate_overview>(one);
    const auto ends = certificate.ends;
    const auto* const days = std::ranges::find_if(
        days_before_end, [&](std::int64_t d) { return ends - now <= d * seconds_a_day; });
    if (days == days_before_end.end())
      continue;
    {
      const std::lock_guard guard(mutex_);
      auto& told = ends_[{certificate.cluster.value_or(""), certificate.kind, certificate.name}];
      if (told == told_end{ends, *days})
        continue;
      told = {ends, *days};
    }
    auto data = one;
    data["days"] = *days;
    to_->publish("certificate", data);
  }
}

std::size_t event_watch::silent_members(const std::string& cluster) const {
  const std::lock_guard guard(mutex_);
  return static_cast<std::size_t>(std::ranges::count_if(silent_, [&cluster](const auto& one) {
    return one.first.first == cluster && one.second != 0;
  }));
}

std::size_t event_watch::refused_hosts(const std::string& cluster, std::int64_t now) const {
  const std::lock_guard guard(mutex_);
  return static_cast<std::size_t>(std::ranges::count_if(verdicts_, [&](const auto& one) {
    return one.first.first == cluster && one.second.what != accepted_text &&
           one.second.listed > now - listed_lately_s;
  }));
}

void event_watch::hosts_listed(const std::vector<member>& nodes,
                               const std::vector<gateway::standing_row>& hosts, std::int64_t now) {
  for (const auto& row : hosts) {
    if (!row.verdict || row.removed)
      continue;
    const auto& node = nodes.at(row.source);
    const auto& verdict = *row.verdict;
    const seen_verdict seen{row.at, verdict.accepted ? accepted_text : verdict.check + " refused",
                            now};
    {
      const std::lock_guard guard(mutex_);
      if (verdicts_.size() >= verdicts_watched_max)
        verdicts_.clear();
      const auto [known, first] = verdicts_.try_emplace({node.cluster, row.host}, seen);
      known->second.listed = now;
      if (first || seen.at <= known->second.at)
        continue; // The node with the newer verdict may be away.
      const bool same = seen.what == known->second.what;
      known->second = seen;
      if (same)
        continue;
    }
    bj::object data{{"cluster", node.cluster},
                    {"host", row.host},
                    {"node", node.id},
                    {"accepted", verdict.accepted},
                    {"at", seen.at}};
    const auto given = protocol::encode(verdict);
    for (const auto detail : {name_of<&host_verdict::check>, name_of<&host_verdict::message>,
                              name_of<&host_verdict::image>})
      if (const auto text = json::text_of(given, detail); !text.empty())
        data[detail] = text;
    to_->publish("verdict", data);
  }
}

} // namespace custos::coordinator
