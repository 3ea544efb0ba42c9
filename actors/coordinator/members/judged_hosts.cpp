#include "actors/coordinator/members/judged_hosts.hpp"

#include "adapters/http/encoding.hpp"
#include "adapters/json/member.hpp"

#include <algorithm>
#include <utility>

namespace custos::coordinator {

namespace bj = boost::json;
using json::take_objects;
using protocol::host_entry;
using protocol::host_page;
using protocol::member_in;
using protocol::name_of;

namespace {

std::string id_in(const bj::object& host) {
  return member_in<&host_entry::host>(host).value_or("");
}

/// Hosts of a page of every node. Behind the last host of a page that is full its node may know
/// others, so that the common page ends at the first of those ends.
bj::array common_page(const newest_hosts& newest, const std::vector<std::string>& ends_of_full) {
  const auto end = std::min_element(ends_of_full.begin(), ends_of_full.end());
  bj::array out;
  for (const auto& [name, seen] : newest.all())
    if (end == ends_of_full.end() || name <= *end)
      out.push_back(seen.second);
  return out;
}

/// Returns when a node last judged evidence that the host had signed, and whether it accepted it.
std::pair<std::int64_t, bool> standing_in(const bj::object& record) {
  const auto refused_at = member_in<&host_entry::failed_since>(record).value_or(0);
  return {refused_at != 0 ? refused_at : member_in<&host_entry::last_attested>(record).value_or(0),
          refused_at == 0};
}

/// Replaces `kept` if `other` is newer. The host's standing is the newest of both either way, or a
/// host could hide a refusal by sending unsigned evidence to another node. Within one second an
/// acceptance counts as the newer, because a host attests at once after an approval.
void merge_records(bj::object& kept, std::int64_t kept_at, bj::object other,
                   std::int64_t other_at) {
  const auto standing = std::max(standing_in(kept), standing_in(other));
  const auto attested = std::max(member_in<&host_entry::last_attested>(kept).value_or(0),
                                 member_in<&host_entry::last_attested>(other).value_or(0));
  if (std::pair(kept_at, standing_in(kept)) < std::pair(other_at, standing_in(other)))
    kept = std::move(other);
  if (standing.first == 0)
    return;
  kept[name_of<&host_entry::failed_since>] = standing.second ? 0 : standing.first;
  kept[name_of<&host_entry::last_attested>] = attested;
}

} // namespace

std::int64_t judged_at(const bj::object& host) {
  return member_in<&host_verdict::at>(json::object_of(host, name_of<&host_entry::verdict>))
      .value_or(0);
}

void keep_newest(bj::object& by_id, bj::object host) {
  auto& kept = by_id[id_in(host)];
  const auto at = judged_at(host);
  if (kept.is_null())
    kept = std::move(host);
  else
    merge_records(kept.get_object(), judged_at(kept.get_object()), std::move(host), at);
}

void newest_hosts::add(const std::string& node, bj::object host, std::int64_t at) {
  const auto name = id_in(host);
  if (name.empty())
    return;
  host[name_of<&host_entry::node>] = node;
  const auto found = seen_.find(name);
  if (found == seen_.end()) {
    seen_.emplace(name, std::pair(at, std::move(host)));
    return;
  }
  auto& [kept_at, kept] = found->second;
  merge_records(kept, kept_at, std::move(host), at);
  kept_at = std::max(kept_at, at);
}

error nobody_knows(const target_outcomes& outcomes) {
  const bool unknown =
      std::any_of(outcomes.begin(), outcomes.end(), [](const auto& o) { return o.status == 404; });
  if (unknown)
    return field_error(errc::not_found, "host", "no node that answered has seen that host");
  auto failed = failure_of(outcomes);
  return failed ? *std::move(failed) : make_error(errc::unavailable, "no node answered");
}

bj::array silent_nodes(const target_outcomes& outcomes) {
  std::vector<std::string> out;
  for (const auto& o : outcomes)
    if (!o.ok && o.status != 404)
      out.push_back(o.target + ": " + o.message);
  return messages_of(out);
}

async<target_outcomes> ask_knowing(const cluster_nodes& nodes, http::call asked) {
  auto said = co_await nodes.ask_all(std::move(asked));
  if (std::none_of(said.begin(), said.end(), [](const auto& o) { return o.ok; }))
    co_return nobody_knows(said);
  co_return said;
}

async<host_page> judged_hosts(const cluster_nodes& nodes, std::string limit, std::string after) {
  auto path = "/attestation/v1/hosts?limit=" + limit;
  if (!after.empty())
    path += "&after=" + after;
  CUSTOS_CO_TRY(const auto said, co_await ask_knowing(nodes, {"GET", path}));
  newest_hosts newest;
  host_page out;
  std::vector<std::string> ends_of_full;
  for (const auto& o : said) {
    auto answer = answered_object(o);
    if (!answer)
      continue;
    out.known = std::max(out.known, member_in<&host_page::known>(*answer).value_or(0));
    auto hosts = take_objects(*answer, name_of<&host_page::hosts>);
    if (!hosts.empty() && std::to_string(hosts.size()) == limit)
      ends_of_full.push_back(id_in(hosts.back()));
    for (auto& host : hosts) {
      const auto at = judged_at(host);
      newest.add(o.target, std::move(host), at);
    }
  }
  out.hosts = common_page(newest, ends_of_full);
  out.details = silent_nodes(said);
  co_return out;
}

async<std::vector<bj::object>> judged_by(cluster_nodes node) {
  constexpr std::size_t page_hosts = 1000;
  const auto who = node.all().front().id + ": ";
  std::vector<bj::object> out;
  for (std::string after;;) {
    // Nodes of the first release ignore `brief`.
    http::call get("GET", "/attestation/v1/hosts?brief=true&limit=" + std::to_string(page_hosts));
    if (!after.empty())
      get.url += "&after=" + http::percent_encoded(after);
    const auto said = co_await node.ask_all(std::move(get));
    auto page = answered_object(said.front());
    if (!page)
      co_return make_error(errc::unavailable,
                           who + (said.front().ok ? "unexpected answer" : said.front().message));
    auto hosts = take_objects(*page, name_of<&host_page::hosts>);
    const auto last = hosts.empty() ? after : id_in(hosts.back());
    std::ranges::move(hosts, std::back_inserter(out));
    if (hosts.size() < page_hosts)
      co_return out;
    if (last <= after)
      co_return make_error(errc::internal, who + "unexpected answer: expected the next hosts");
    after = last;
  }
}

later<all_verdicts> all_judged_hosts(cluster_nodes nodes) {
  std::vector<async<std::vector<bj::object>>> asked;
  for (auto& one : nodes.each())
    asked.push_back(judged_by(std::move(one)));
  auto said = co_await together(std::move(asked));
  all_verdicts out;
  for (auto& one : said) {
    if (!one) {
      out.missing.push_back(one.failure().message);
      continue;
    }
    for (auto& host : *one)
      keep_newest(out.hosts, std::move(host));
  }
  co_return out;
}

} // namespace custos::coordinator
