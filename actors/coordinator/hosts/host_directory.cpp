#include "actors/coordinator/hosts/host_directory.hpp"

#include "actors/coordinator/hosts/boot_reports.hpp"
#include "actors/coordinator/inventory/member_documents.hpp"
#include "adapters/json/member.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/host_report.hpp"

namespace custos::coordinator {

namespace bj = boost::json;
using protocol::host_entry;
using protocol::name_of;

namespace {

/// A listing has hosts asked again if their last answers are older.
constexpr std::int64_t survey_life_s = 30;
/// So many first handshakes fit into the deadline of one fan-out; behind it hosts count as away.
constexpr std::ptrdiff_t hosts_asked_at_once = 2000;

/// A command reads the pages of one listing, so a few with different filters are kept that long.
constexpr std::int64_t filtered_listing_life_s = 600;
constexpr std::size_t kept_listings_max = 3;

const bj::object nothing_known;

/// `judged` is null if no node knows the host.
listed_host listed_as(const std::string& host, const bj::object& told,
                      const gateway::standing_row* judged, bool has_authority) {
  return {
      state_of_host(host, told, judged == nullptr ? host_entry() : judged->entry(), has_authority),
      "", ""};
}

/// Merges two lists that are sorted by id. A host that is in both is taken from `preferred`.
std::vector<listed_host> united(std::vector<listed_host> preferred,
                                std::vector<listed_host> others) {
  if (others.empty())
    return preferred;
  if (preferred.empty())
    return others;
  std::vector<listed_host> out;
  out.reserve(preferred.size() + others.size());
  std::set_union(std::move_iterator(preferred.begin()), std::move_iterator(preferred.end()),
                 std::move_iterator(others.begin()), std::move_iterator(others.end()),
                 std::back_inserter(out),
                 [](const listed_host& a, const listed_host& b) { return a.host < b.host; });
  return out;
}

/// Adds the hosts that only the nodes know, and gives every judged host its authority.
std::vector<listed_host> with_judged_hosts(std::vector<listed_host> members,
                                           const standing_list& verdicts,
                                           const std::vector<std::string>& authorities) {
  std::vector<listed_host> others;
  others.reserve(verdicts.size() - std::min(verdicts.size(), members.size()));
  auto member = members.begin();
  for (const auto& row : verdicts) {
    while (member != members.end() && member->host < row.host)
      ++member;
    auto& host = member != members.end() && member->host == row.host
                     ? *member
                     : others.emplace_back(listed_as(row.host, nothing_known, &row, true));
    host.authority = authorities.at(row.source);
  }
  return united(std::move(members), std::move(others));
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

later<void> host_directory::ask_to_attest(std::vector<member> hosts) const {
  std::vector<member> due;
  {
    const auto now = ports_.now();
    const std::lock_guard guard(mutex_);
    std::erase_if(asked_to_attest_,
                  [now](const auto& one) { return std::abs(now - one.second) >= survey_life_s; });
    for (auto& host : hosts)
      if (std::ssize(asked_to_attest_) < hosts_asked_at_once &&
          asked_to_attest_.emplace(host.id, now).second)
        due.push_back(std::move(host));
  }
  http::call attest("POST", "/host/v1/attest");
  if (!due.empty())
    co_await calls_.all(nullptr, std::move(due), std::move(attest));
}

host_directory::survey host_directory::survey_of(const std::string& cluster) const {
  const std::lock_guard guard(mutex_);
  return surveys_[cluster];
}

std::shared_ptr<const bj::object> host_directory::last_statuses(const std::string& cluster) const {
  refresh(cluster);
  return survey_of(cluster).statuses;
}

void host_directory::refresh(const std::string& cluster) const {
  if (ports_.now() - survey_of(cluster).ended >= survey_life_s)
    start(ask_hosts(cluster));
}

std::vector<listed_host> host_directory::states_of(const std::string& cluster,
                                                   const std::vector<member>& members,
                                                   const standing_list& verdicts,
                                                   const bj::object* fresh) const {
  const auto last = survey_of(cluster);
  const auto& statuses = fresh != nullptr ? *fresh : *last.statuses;
  if (fresh != nullptr) { // The console and the report must not lag behind `custos status`.
    auto merged = std::make_shared<bj::object>(*last.statuses);
    for (const auto& [host, answer] : *fresh)
      if (json::object_in(answer).contains(name_of<&protocol::member_status::status>))
        (*merged)[host] = answer;
    const std::lock_guard guard(mutex_);
    if (surveys_[cluster].statuses == last.statuses)
      surveys_[cluster].statuses = std::move(merged);
  }
  const bool has_authority = !authorities_.all_nodes().empty();
  std::vector<member> disputed;
  std::vector<listed_host> out;
  out.reserve(members.size());
  for (const auto& m : members) {
    const auto* const judged = find_standing(verdicts, m.id);
    const auto& told = json::object_of(statuses, m.id);
    const bool has_status = told.contains(name_of<&protocol::member_status::status>);
    // A verdict on another TPM may be about another machine than the one that has answered.
    const bool is_outdated = fresh == nullptr && has_status && judged != nullptr &&
                             judged->at >= last.asked &&
                             !(judged->verdict && judged->verdict->check == checks::host_binding);
    auto& host = out.emplace_back(
        listed_as(m.id, is_outdated ? nothing_known : told, judged, has_authority));
    if (host.is_disputed)
      disputed.push_back(m);
    host.cluster = cluster;
    if (!has_status)
      continue;
    host.boot_check = boot_report_of(statuses, host);
    const auto& report = json::object_of(told, name_of<&protocol::member_status::status>);
    if (auto held = protocol::member_in<&protocol::host_report::held_keys>(report))
      host.held_keys = *std::move(held);
    host.has_unreadable_keys =
        report.contains(name_of<&protocol::host_report::unreadable_key_files>);
  }
  if (!disputed.empty())
    start(ask_to_attest(std::move(disputed)));
  return out;
}

later<all_verdicts> host_directory::read_cluster(std::string cluster, cluster_nodes nodes,
                                                 std::string parameters) const {
  auto out = co_await all_judged_hosts(std::move(nodes), std::move(parameters));
  co_await comparisons_.complete(std::move(cluster), out);
  co_return out;
}

later<std::shared_ptr<host_listing>>
host_directory::read_listing(std::chrono::milliseconds patience, std::string parameters,
                             statuses_by_cluster fresh) const {
  const auto now = ports_.now();
  std::vector<std::string> asked;
  std::vector<later<all_verdicts>> answers;
  for (const auto& cluster : authorities_.ids())
    if (auto nodes = authorities_.nodes_of(cluster)) {
      nodes->wait_at_most(patience);
      asked.push_back(cluster);
      answers.push_back(read_cluster(cluster, *std::move(nodes), parameters));
    }
  auto said = co_await together(std::move(answers));

  const auto out = std::make_shared<host_listing>();
  out->as_of = now;
  standing_list verdicts;
  for (std::uint32_t i = 0; i < said.size(); ++i) {
    std::ranges::move(said[i].missing, std::back_inserter(out->missing));
    for (auto& row : said[i].hosts)
      row.source = i;
    verdicts = merge_standings(std::move(verdicts), std::move(said[i].hosts));
  }
  std::vector<listed_host> members;
  for (const auto& cluster : ports_.known->clusters()) {
    if (cluster.type != cluster_type::trusted)
      continue;
    const auto found = fresh.find(cluster.id);
    members = united(states_of(cluster.id, ports_.known->members(cluster.id), verdicts,
                               found == fresh.end() ? nullptr : &found->second),
                     std::move(members));
  }
  out->hosts = with_judged_hosts(std::move(members), verdicts, asked);
  co_return out;
}

void host_directory::refresh_all() const {
  for (const auto& cluster : ports_.known->clusters())
    if (cluster.type == cluster_type::trusted)
      refresh(cluster.id);
}

void host_directory::keep(std::shared_ptr<const host_listing> made) const {
  const std::lock_guard guard(mutex_);
  // Any listing serves a query without a filter.
  std::erase_if(kept_, [&made](const auto& one) {
    return one->filter.empty() || one->filter == made->filter ||
           std::abs(made->as_of - one->as_of) > filtered_listing_life_s;
  });
  kept_.insert(kept_.begin(), std::move(made));
  kept_.resize(std::min(kept_.size(), kept_listings_max));
}

later<std::shared_ptr<const host_listing>>
host_directory::listing(std::int64_t max_age_s, std::chrono::milliseconds patience,
                        attestation::boot_filter filter) const {
  {
    const auto now = ports_.now();
    const std::lock_guard guard(mutex_);
    for (const auto& one : kept_)
      if ((filter.empty() || one->filter == filter) && one->as_of <= now &&
          now - one->as_of < max_age_s)
        co_return one;
  }
  const auto out =
      co_await read_listing(patience, attestation::parameters_of(filter), statuses_by_cluster());
  out->filter = std::move(filter);
  // Handshakes with thousands take the processors: last, and not for a caller who is in a hurry.
  if (max_age_s == 0)
    refresh_all();
  keep(out);
  co_return out;
}

later<std::shared_ptr<host_listing>>
host_directory::listing_with_facts(std::chrono::milliseconds patience,
                                   statuses_by_cluster fresh) const {
  std::string parameters = "&facts=main";
  auto out = co_await read_listing(patience, std::move(parameters), std::move(fresh));
  refresh_all();
  co_return out;
}

} // namespace custos::coordinator
