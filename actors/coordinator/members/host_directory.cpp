#include "actors/coordinator/members/host_directory.hpp"

#include "actors/coordinator/documents/member_documents.hpp"
#include "actors/coordinator/members/judged_hosts.hpp"
#include "actors/protocol/host_report.hpp"
#include "adapters/json/member.hpp"

namespace custos::coordinator {

namespace bj = boost::json;
using protocol::host_entry;
using protocol::name_of;

namespace {

/// A listing has hosts asked again if their last answers are older.
constexpr std::int64_t survey_life_s = 30;
/// So many first handshakes fit into the deadline of one fan-out; behind it hosts count as away.
constexpr std::ptrdiff_t hosts_asked_at_once = 2000;

const bj::object nothing_known;

listed_host listed_as(const std::string& host, const bj::object& told, const bj::object& record) {
  listed_host out{state_of_host(host, told, record), "",
                  json::text_of(record, name_of<&host_entry::authority>)};
  if (out.state == "attested" && told.empty() && judged_at(record) == 0) {
    out.state = "unknown";
    out.why = "no node has a verdict on it, and it has not told how it stands";
  }
  return out;
}

} // namespace

later<void> host_directory::ask_hosts(std::string cluster) const {
  if (const std::lock_guard guard(mutex_); std::exchange(surveys_[cluster].in_flight, true))
    co_return;
  survey done;
  done.asked = ports_.now();
  const http::call get("GET", "/host/v1/status");
  const auto hosts = ports_.known->members(cluster);
  target_outcomes said;
  for (auto first = hosts.begin(); first != hosts.end();) {
    const auto last = std::ranges::next(first, hosts_asked_at_once, hosts.end());
    std::vector<member> some(std::exchange(first, last), last);
    auto answers = co_await calls_.all(nullptr, std::move(some), get);
    std::ranges::move(answers, std::back_inserter(said));
  }
  done.statuses = std::make_shared<bj::object>(
      statuses_of(cluster_type::trusted, said, [&](const std::string& host) {
        return ports_.events->silent_since(cluster, host);
      }));
  done.ended = ports_.now();
  const std::lock_guard guard(mutex_);
  std::swap(surveys_[cluster], done);
}

host_directory::survey host_directory::survey_of(const std::string& cluster) const {
  const std::lock_guard guard(mutex_);
  return surveys_[cluster];
}

void host_directory::add_members(const std::string& cluster, const bj::object& verdicts,
                                 std::map<std::string, listed_host>& to) const {
  const auto last = survey_of(cluster);
  for (const auto& m : ports_.known->members(cluster)) {
    const auto& record = json::object_of(verdicts, m.id);
    const auto& told = json::object_of(*last.statuses, m.id);
    const bool is_outdated =
        told.contains(name_of<&protocol::member_status::status>) && judged_at(record) >= last.asked;
    auto& host = to[m.id] = listed_as(m.id, is_outdated ? nothing_known : told, record);
    host.cluster = cluster;
  }
}

later<std::shared_ptr<const host_listing>>
host_directory::listing(std::int64_t max_age_s, std::chrono::milliseconds patience) const {
  const auto now = ports_.now();
  if (const std::lock_guard guard(mutex_);
      last_ && last_->as_of <= now && now - last_->as_of < max_age_s)
    co_return last_;
  std::vector<std::string> asked;
  std::vector<later<all_verdicts>> answers;
  for (const auto& cluster : authorities_.ids())
    if (auto nodes = authorities_.nodes_of(cluster)) {
      nodes->wait_at_most(patience);
      asked.push_back(cluster);
      answers.push_back(all_judged_hosts(*std::move(nodes)));
    }
  auto said = co_await together(std::move(answers));

  const auto out = std::make_shared<host_listing>();
  out->as_of = now;
  bj::object verdicts;
  for (std::size_t i = 0; i < said.size(); ++i) {
    std::ranges::move(said[i].missing, std::back_inserter(out->missing));
    for (auto& one : said[i].hosts) {
      one.value().get_object()[name_of<&host_entry::authority>] = asked[i];
      keep_newest(verdicts, std::move(one.value().get_object()));
    }
  }
  std::map<std::string, listed_host> hosts;
  for (const auto& cluster : ports_.known->clusters())
    if (cluster.type == cluster_type::trusted)
      add_members(cluster.id, verdicts, hosts);
  for (const auto& one : verdicts)
    if (const std::string host(one.key()); !hosts.contains(host))
      hosts[host] = listed_as(host, nothing_known, one.value().get_object());
  for (auto& one : hosts)
    out->hosts.push_back(std::move(one.second));
  // Handshakes with thousands take the processors: last, and not for a caller who is in a hurry.
  for (const auto& cluster : ports_.known->clusters())
    if (max_age_s == 0 && cluster.type == cluster_type::trusted &&
        now - survey_of(cluster.id).ended >= survey_life_s)
      start(ask_hosts(cluster.id));
  const std::lock_guard guard(mutex_);
  last_ = out;
  co_return last_;
}

} // namespace custos::coordinator
