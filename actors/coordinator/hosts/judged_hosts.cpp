#include "actors/coordinator/hosts/judged_hosts.hpp"

#include "adapters/http/encoding.hpp"
#include "adapters/json/member.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/attestation/refused_verdict.hpp"
#include "messages/protocol/boot_order.hpp"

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

/// The times in a node's record of a host.
struct judged_times {
  std::int64_t at = 0, last_attested = 0, failed_since = 0;

  /// Returns when the node last judged evidence that the host had signed, and whether it accepted
  /// it. Within one second an acceptance counts as the newer, because a host attests at once after
  /// an approval.
  [[nodiscard]] std::pair<std::int64_t, bool> standing() const {
    return {failed_since != 0 ? failed_since : last_attested, failed_since == 0};
  }
  [[nodiscard]] bool is_older_than(const judged_times& other) const {
    return std::pair(at, standing()) < std::pair(other.at, other.standing());
  }
};

/// The host's standing is the newest of both records, whichever has the newer verdict. Otherwise a
/// host could hide a refusal by sending unsigned evidence to another node.
judged_times merged_times(const judged_times& a, const judged_times& b) {
  const auto [since, is_accepted] = std::max(a.standing(), b.standing());
  return {std::max(a.at, b.at), std::max(a.last_attested, b.last_attested),
          is_accepted ? 0 : since};
}

/// Within one second, the acceptance that is still valid is the newer one.
bool has_newer_acceptance(const judged_times& a, const judged_times& b, bool has_a_lapsed) {
  return a.last_attested == b.last_attested ? !has_a_lapsed : a.last_attested > b.last_attested;
}

/// Returns whether `b` has the newer verdict on evidence that the host has signed.
bool has_signed_later(const judged_times& a, bool has_a_lapsed, const judged_times& b,
                      bool has_b_lapsed) {
  return std::tuple(a.standing(), !has_a_lapsed, a.at) <
         std::tuple(b.standing(), !has_b_lapsed, b.at);
}

void set_or_erase(bj::object& in, std::string_view name, const bj::value& value) {
  if (value.is_null())
    in.erase(name);
  else
    in[name] = value;
}

struct signed_boot {
  std::int64_t order = 0; ///< As in boot_order.hpp, or 0 if the evidence was not signed.
  std::int64_t at = 0;
  std::int64_t log_order = 0; ///< As there.
};

/// Returns by how many boots `b` is ahead of `a`, if one key has signed the evidence of both and
/// their times are too close to order them: times have whole seconds, and the nodes' clocks differ.
/// Within a boot, entries of the software's log count instead. Otherwise returns 0, because a
/// virtual TPM that is rolled back counts the same boots again.
std::int64_t boots_between(const signed_boot& a, const signed_boot& b) {
  constexpr std::int64_t clock_difference_s = 60;
  constexpr std::int64_t boots_per_key = 0x1'0000'0000;
  const bool are_comparable = a.order > 0 && b.order > 0 &&
                              a.order / boots_per_key == b.order / boots_per_key &&
                              std::abs(a.at - b.at) <= clock_difference_s;
  if (are_comparable && a.order == b.order && a.log_order > 0 && b.log_order > 0)
    return b.log_order - a.log_order;
  return are_comparable ? b.order - a.order : 0;
}

/// Replaces `kept` and its time if `other` is newer.
void merge_records(bj::object& kept, std::int64_t& kept_at, bj::object other,
                   std::int64_t other_at) {
  const auto times_in = [](const bj::object& record, std::int64_t at) {
    return judged_times{at, member_in<&host_entry::last_attested>(record).value_or(0),
                        member_in<&host_entry::failed_since>(record).value_or(0)};
  };
  const auto a = times_in(kept, kept_at);
  const auto b = times_in(other, other_at);
  const auto both = merged_times(a, b);
  if (const auto boots =
          boots_between({json::number_of(kept, protocol::boot_order_member), kept_at},
                        {json::number_of(other, protocol::boot_order_member), other_at});
      boots != 0) {
    if (boots > 0) {
      kept = std::move(other);
      kept_at = other_at;
    }
    if (both.last_attested != 0)
      kept[name_of<&host_entry::last_attested>] = both.last_attested;
    return;
  }
  kept_at = both.at;
  // A lapse belongs to the newest acceptance.
  constexpr auto lapse_name = name_of<&host_entry::lapse>;
  const auto lapse = json::value_of(
      has_newer_acceptance(a, b, kept.contains(lapse_name)) ? kept : other, lapse_name);
  constexpr auto running_name = name_of<&host_entry::running>;
  const auto running = json::value_of(
      has_signed_later(a, kept.contains(lapse_name), b, other.contains(lapse_name)) ? other : kept,
      running_name);
  if (a.is_older_than(b))
    kept = std::move(other);
  set_or_erase(kept, lapse_name, lapse);
  set_or_erase(kept, running_name, running);
  if (both.standing().first == 0)
    return;
  kept[name_of<&host_entry::failed_since>] = both.failed_since;
  kept[name_of<&host_entry::last_attested>] = both.last_attested;
}

signed_boot signed_boot_of(const gateway::standing_row& row) {
  const bool is_signed = row.verdict && (row.verdict->accepted || row.failed_since == row.at);
  return {is_signed ? row.boot : 0, row.at, row.log_order};
}

void merge_rows(gateway::standing_row& kept, gateway::standing_row&& other) {
  const judged_times a{kept.at, kept.last_attested, kept.failed_since};
  const judged_times b{other.at, other.last_attested, other.failed_since};
  const auto both = merged_times(a, b);
  if (const auto boots = boots_between(signed_boot_of(kept), signed_boot_of(other)); boots != 0) {
    if (boots > 0)
      kept = std::move(other);
    kept.last_attested = both.last_attested;
    return;
  }
  auto lapse = has_newer_acceptance(a, b, kept.lapse != nullptr) ? kept.lapse : other.lapse;
  auto& signer =
      has_signed_later(a, kept.lapse != nullptr, b, other.lapse != nullptr) ? other : kept;
  const auto signed_source = signer.signed_source;
  auto running = std::move(signer.running);
  if (a.is_older_than(b))
    kept = std::move(other);
  kept.signed_source = signed_source;
  kept.running = std::move(running);
  kept.lapse = std::move(lapse);
  kept.last_attested = both.last_attested;
  kept.failed_since = both.failed_since;
}

cluster_nodes nodes_with_ids(const cluster_nodes& nodes, const std::vector<std::string>& ids) {
  auto members = nodes.all();
  std::erase_if(members,
                [&ids](const member& one) { return std::ranges::count(ids, one.id) == 0; });
  return nodes.only(std::move(members));
}

/// Gives the refused hosts of a page the changes that compared_refusals() finds.
later<void> compare_page(cluster_nodes nodes, const newest_hosts& newest, bj::array& page) {
  std::vector<std::string> outdated;
  for (const auto& host : page)
    if (auto id = id_in(host.get_object()); newest.has_outdated_change(id))
      outdated.push_back(std::move(id));
  const auto compared = co_await compared_refusals(std::move(nodes), std::move(outdated));
  for (auto& host : page)
    if (const auto found = compared.find(id_in(host.get_object())); found != compared.end())
      host.get_object()[name_of<&host_entry::verdict>] = protocol::encode(found->second);
}

} // namespace

std::int64_t judged_at(const bj::object& host) {
  return member_in<&host_verdict::at>(json::object_of(host, name_of<&host_entry::verdict>))
      .value_or(0);
}

bool is_later_answer(const bj::object& answer, const bj::object& than) {
  const auto place_of = [](const bj::object& one) {
    return signed_boot{json::number_of(one, protocol::boot_order_member),
                       json::number_of(one, "at"),
                       json::number_of(one, protocol::log_order_member)};
  };
  const auto ahead = boots_between(place_of(than), place_of(answer));
  // Within one second an acceptance counts as the newer, as it does in the list of hosts.
  const auto rank_of = [](const bj::object& one) {
    return std::pair(json::number_of(one, "at"), !json::is_true(one, "attestation_failed"));
  };
  return ahead != 0 ? ahead > 0 : rank_of(answer) > rank_of(than);
}

standing_list merge_standings(standing_list a, standing_list b) {
  if (a.empty())
    return b;
  // The nodes often know the same hosts, and a second list of a large fleet costs many pages.
  if (std::ranges::equal(a, b, {}, &gateway::standing_row::host, &gateway::standing_row::host)) {
    for (std::size_t i = 0; i < a.size(); ++i)
      merge_rows(a[i], std::move(b[i]));
    return a;
  }
  standing_list out;
  out.reserve(a.size() + b.size());
  for (auto i = a.begin(), k = b.begin(); i != a.end() || k != b.end();) {
    auto& next = k == b.end() || (i != a.end() && i->host <= k->host) ? *i++ : *k++;
    if (!out.empty() && out.back().host == next.host)
      merge_rows(out.back(), std::move(next));
    else
      out.push_back(std::move(next));
  }
  return out;
}

const gateway::standing_row* find_standing(const standing_list& list, std::string_view host) {
  const auto found =
      std::ranges::lower_bound(list, host, std::less(), &gateway::standing_row::host);
  return found != list.end() && found->host == host ? &*found : nullptr;
}

void newest_hosts::add(const std::string& node, bj::object host, std::int64_t at) {
  const auto name = id_in(host);
  if (name.empty())
    return;
  host[name_of<&host_entry::node>] = node;
  lost_until_ = std::max(lost_until_, member_in<&host_entry::lost_until>(host).value_or(0));
  const auto accepted_at = member_in<&host_entry::last_attested>(host).value_or(0);
  if (auto& newest = acceptances_[name]; accepted_at > newest.at)
    newest = {accepted_at, node, host.contains(name_of<&host_entry::lapse>),
              json::value_of(host, name_of<&host_entry::last_accepted>)};
  const auto found = seen_.find(name);
  if (found == seen_.end()) {
    seen_.emplace(name, std::pair(at, std::move(host)));
    return;
  }
  auto& [kept_at, kept] = found->second;
  merge_records(kept, kept_at, std::move(host), at);
}

bool newest_hosts::has_outdated_change(const std::string& host) const {
  const auto& entry = seen_.at(host).second;
  const auto& verdict = json::object_of(entry, name_of<&host_entry::verdict>);
  const auto& last = acceptances_.at(host);
  return last.at != 0 && member_in<&host_entry::node>(entry) != last.node &&
         !member_in<&host_verdict::accepted>(verdict).value_or(false) &&
         verdict.contains(name_of<&host_verdict::change>);
}

bj::object newest_hosts::completed(const std::string& host) const {
  if (!seen_.contains(host))
    return {};
  auto out = seen_.at(host).second;
  if (lost_until_ != 0)
    out[name_of<&host_entry::lost_until>] = lost_until_;
  const auto& last = acceptances_.at(host);
  if (last.at == 0)
    return out;
  set_or_erase(out, name_of<&host_entry::last_accepted>, last.boot);
  if (!has_outdated_change(host))
    return out;
  auto verdict = member_in<&host_entry::verdict>(out).value_or(host_verdict());
  verdict.boot = member_in<&host_entry::boot>(out).value_or(nullptr);
  attestation::compare_with_acceptance(
      verdict, member_in<&host_entry::last_accepted>(out).value_or(past_boot{last.at, last.at}),
      last.has_lapsed);
  // The other members stay as they are, because a newer node may send more.
  auto& sent = out[name_of<&host_entry::verdict>].as_object();
  sent[name_of<&host_verdict::change>] = verdict.change;
  if (verdict.change_facts)
    sent[name_of<&host_verdict::change_facts>] = protocol::encode(*verdict.change_facts);
  return out;
}

later<std::map<std::string, host_verdict>> compared_refusals(cluster_nodes nodes,
                                                             std::vector<std::string> hosts) {
  constexpr std::size_t hosts_at_once = 8;
  std::map<std::string, host_verdict> out;
  for (std::size_t first = 0; first < hosts.size(); first += hosts_at_once) {
    std::vector<later<target_outcomes>> asked;
    for (auto i = first; i < std::min(hosts.size(), first + hosts_at_once); ++i)
      asked.push_back(nodes.ask_all(http::call("GET", "/attestation/v1/hosts/" + hosts[i])));
    const auto answers = co_await together(std::move(asked));
    for (std::size_t i = 0; i < answers.size(); ++i) {
      if (!silent_nodes(answers[i]).empty())
        co_return out;
      newest_hosts newest;
      for (const auto& one : answers[i])
        if (const auto entry = answered_object(one))
          newest.add(one.target, *entry, judged_at(*entry));
      const auto& host = hosts[first + i];
      if (auto verdict = member_in<&host_entry::verdict>(newest.completed(host)))
        out.emplace(host, *std::move(verdict));
    }
  }
  co_return out;
}

error nobody_knows(const target_outcomes& outcomes) {
  const bool unknown =
      std::any_of(outcomes.begin(), outcomes.end(), [](const auto& o) { return o.status == 404; });
  if (unknown)
    return no_such_object("host", "no node that answered has seen that host");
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
  std::vector<std::string> answering;
  std::int64_t lost_until = 0;
  for (const auto& o : said) {
    auto answer = answered_object(o);
    if (!answer)
      continue;
    answering.push_back(o.target);
    out.known = std::max(out.known, member_in<&host_page::known>(*answer).value_or(0));
    lost_until = std::max(lost_until, json::number_of(*answer, name_of<&host_page::lost_until>));
    auto hosts = take_objects(*answer, name_of<&host_page::hosts>);
    if (!hosts.empty() && std::to_string(hosts.size()) == limit)
      ends_of_full.push_back(id_in(hosts.back()));
    for (auto& host : hosts) {
      const auto at = judged_at(host);
      newest.add(o.target, std::move(host), at);
    }
  }
  out.hosts = common_page(newest, ends_of_full);
  if (lost_until != 0)
    for (auto& host : out.hosts)
      host.get_object()[name_of<&host_entry::lost_until>] = lost_until;
  co_await compare_page(nodes_with_ids(nodes, answering), newest, out.hosts);
  out.details = silent_nodes(said);
  co_return out;
}

async<gateway::standings_page> judged_by(cluster_nodes node, std::string parameters) {
  constexpr std::size_t page_hosts = 1000;
  const auto who = node.all().front().id + ": ";
  gateway::standings_page all;
  auto& out = all.rows;
  for (std::string after;;) {
    // Earlier releases ignore `bulk`, and the first one also ignores `brief`.
    http::call get("GET", "/attestation/v1/hosts?bulk=true&brief=true&limit=" +
                              std::to_string(page_hosts));
    get.url += parameters;
    if (!after.empty())
      get.url += "&after=" + http::percent_encoded(after);
    const auto said = co_await node.ask_all(std::move(get));
    const auto answer = answered_object(said.front());
    auto page = answer ? gateway::read_standings(*answer, page_hosts) : std::nullopt;
    if (!page)
      co_return make_error(errc::unavailable,
                           who + (said.front().ok ? "unexpected answer" : said.front().message));
    if (!std::ranges::is_sorted(page->rows, {}, &gateway::standing_row::host))
      std::ranges::sort(page->rows, {}, &gateway::standing_row::host);
    for (auto& row : page->rows) {
      if (!out.empty() && row.host <= out.back().host)
        co_return make_error(errc::internal, who + "unexpected answer: expected the next hosts");
      out.push_back(std::move(row));
    }
    all.lost_until = page->lost_until;
    if (!page->has_more || page->rows.empty())
      co_return all;
    after = out.back().host;
  }
}

later<all_verdicts> all_judged_hosts(cluster_nodes nodes, std::string parameters) {
  std::vector<async<gateway::standings_page>> asked;
  for (auto& one : nodes.each())
    asked.push_back(judged_by(std::move(one), parameters));
  auto said = co_await together(std::move(asked));
  all_verdicts out;
  std::vector<std::string> answering;
  std::int64_t lost_until = 0;
  for (std::uint32_t node = 0; node < said.size(); ++node) {
    auto& one = said[node];
    if (!one) {
      out.missing.push_back(one.failure().message);
      continue;
    }
    answering.push_back(nodes.all().at(node).id);
    lost_until = std::max(lost_until, one->lost_until);
    for (auto& row : one->rows)
      row.source = row.signed_source = node;
    out.hosts = merge_standings(std::move(out.hosts), std::move(one->rows));
  }
  for (auto& row : out.hosts)
    row.lost_until = lost_until;
  out.answering = nodes_with_ids(nodes, answering);
  co_return out;
}

} // namespace custos::coordinator
