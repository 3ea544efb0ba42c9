#include "actors/coordinator/hosts/host_listing.hpp"

#include "actors/coordinator/hosts/boot_words.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>
#include <map>
#include <unordered_map>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::uint32_t listing_age_s_max = 3600;

result<void> read_count(const http::request& r, const char* name, std::uint32_t most,
                        std::uint32_t& into) {
  const auto given = r.query.find(name);
  if (given == r.query.end())
    return {};
  const auto count = text::number_of<std::uint32_t>(given->second);
  if (!count || *count > most)
    return field_error(errc::invalid_argument, name, "expected 0 to " + std::to_string(most));
  into = *count;
  return {};
}

void count_in(bj::object& counts, std::string_view name) {
  ++counts.emplace(name, 0).first->value().get_int64();
}

/// Returns the number of hosts for each name of a kernel.
bj::object count_kernels(const std::vector<listed_host>& hosts) {
  std::unordered_map<const boot_fact*, std::int64_t> counts;
  for (const auto& host : hosts)
    if (const auto* const kernel = summary_fact(host.running, "kernel"))
      ++counts[kernel];
  std::map<std::string, std::int64_t> by_name;
  for (const auto& [kernel, count] : counts)
    by_name[name_of_fact(*kernel)] += count;
  return {by_name.begin(), by_name.end()};
}

struct boot_counts {
  std::int64_t unknown = 0; ///< The filter cannot judge these hosts.
  std::int64_t claimed = 0; ///< It has judged these by a label that the TPM does not prove.
};

/// Returns whether the query wants the host's boot, and counts the doubtful cases.
bool is_boot_wanted(const listed_host& h, const host_query& q, boot_counts& counts) {
  if (q.boot.empty() && !q.only_unknown_boots)
    return true;
  if (!h.running || (!q.boot.empty() && !h.running->matches)) {
    const bool has_left = h.state == "removed";
    counts.unknown += has_left ? 0 : 1;
    return q.only_unknown_boots && !has_left;
  }
  counts.claimed += h.running->rests_on_claim ? 1 : 0;
  return !q.only_unknown_boots && h.running->matches == true;
}

/// Returns null if a listed host has no member about its boot.
protocol::summary_ptr listed_summary(const bj::object& host) {
  protocol::boot_summary out;
  if (const auto* const kernel = json::value_of(host, "kernel").if_object()) {
    auto fact = protocol::decode<boot_fact>(*kernel);
    fact.kind = "kernel";
    out.facts.push_back(std::make_shared<const boot_fact>(std::move(fact)));
  }
  out.claims_arguments = json::is_true(host, "claims_arguments");
  out.is_own = json::is_true(host, "own_boot");
  if (const auto* const arguments = json::value_of(host, "arguments").if_object())
    out.arguments = std::make_shared<changed_part>(protocol::decode<changed_part>(*arguments));
  if (const auto* const covers = json::value_of(host, "image_covers").if_object())
    out.image_covers = std::make_shared<protocol::image_coverage>(
        protocol::decode<protocol::image_coverage>(*covers));
  if (out.facts.empty() && !out.is_own && !out.image_covers)
    return nullptr;
  return std::make_shared<const protocol::boot_summary>(std::move(out));
}

bool is_wanted(const listed_host& h, const host_query& q) {
  const auto mentions = [&q](const std::string& text) {
    return std::search(text.begin(), text.end(), q.search.begin(), q.search.end(),
                       [](char a, char b) { return text::lower_case(a) == b; }) != text.end();
  };
  const auto mentions_kernel = [&] {
    const auto* const kernel = summary_fact(h.running, "kernel");
    return kernel != nullptr && mentions(kernel->label);
  };
  return q.hosts.takes(h.host) && q.states.takes(h.state) && q.images.takes(h.image) &&
         q.clusters.takes(h.cluster) && (!q.only_next_boots || !h.next_boot.empty()) &&
         (q.search.empty() || mentions(h.host) || mentions(h.image) || mentions(h.why) ||
          mentions(h.firmware) || mentions_kernel());
}

result<void> read_position(const http::request& r, host_query& into) {
  const auto host = r.query.find("after");
  const auto state = r.query.find("after-state");
  if (host == r.query.end() && state == r.query.end())
    return {};
  if (host == r.query.end() || state == r.query.end() || into.sort != "state" || into.descends)
    return field_error(errc::invalid_argument, "after",
                       "expected together with after-state, and only with sort=state");
  into.after = host->second;
  into.after_state = state->second;
  return {};
}

/// There are few ranks, so this needs no comparisons between hosts.
void sort_by_urgency(std::vector<const listed_host*>& hosts, bool descends) {
  std::map<std::size_t, std::vector<const listed_host*>> by_rank;
  for (const auto* const host : hosts)
    by_rank[urgency_rank(*host)].push_back(host);
  hosts.clear();
  for (const auto& [rank, some] : by_rank)
    hosts.insert(descends ? hosts.begin() : hosts.end(), some.begin(), some.end());
}

std::size_t first_of_page(const std::vector<const listed_host*>& sorted, const host_query& q) {
  if (q.after.empty())
    return q.offset;
  const std::pair last(rank_of_state(q.after_state), std::string_view(q.after));
  const auto first = std::ranges::upper_bound(sorted, last, {}, [](const listed_host* host) {
    return std::pair(urgency_rank(*host), std::string_view(host->host));
  });
  return static_cast<std::size_t>(first - sorted.begin()) + q.offset;
}

bj::object json_of_listed(const listed_host& h) {
  bj::object out{{"host", h.host},       {"state", h.state},
                 {"since", h.since},     {"image", h.image},
                 {"why", h.why},         {"awaits_approval", h.awaits_approval},
                 {"cluster", h.cluster}, {"authority", h.authority}};
  if (!h.change.empty()) {
    out["change"] = h.change;
    out["change_facts"] = protocol::encode(h.change_facts);
  }
  if (!h.next_boot.empty())
    out["next_boot_facts"] = protocol::encode(h.next_boot_facts);
  add_details(out, h);
  if (h.boot_check)
    out["boot_check"] = protocol::encode(*h.boot_check);
  return out;
}

/// Returns the facts in the member `name` of a listed host. An earlier coordinator sends only the
/// sentence.
boot_change listed_facts(const bj::object& host, std::string_view name, std::string_view sentence) {
  std::optional<boot_change> given;
  if (const auto* const facts = json::value_of(host, name).if_object())
    given = protocol::decode<boot_change>(*facts);
  return attestation::given_or_derived(given, sentence);
}

/// Hosts that are equal stay in the order of their ids.
void sort_hosts(std::vector<const listed_host*>& hosts, const host_query& q) {
  const auto by = [&](auto key) {
    std::stable_sort(hosts.begin(), hosts.end(), [&](const auto* a, const auto* b) {
      return q.descends ? key(*b) < key(*a) : key(*a) < key(*b);
    });
  };
  if (q.sort == "state")
    sort_by_urgency(hosts, q.descends);
  else if (q.sort == "since")
    by(std::mem_fn(&host_state::since));
  else
    by(std::mem_fn(q.sort == "image" ? &host_state::image : &host_state::host));
}

} // namespace

result<host_query> host_query_of(const http::request& r) {
  CUSTOS_CHECK(check_parameters(r, {"host", "state", "image", "cluster", "search", "sort", "offset",
                                    "limit", "after", "after-state", "next-boot", "with", "without",
                                    "boot", "max-age-s", "patience-ms"}));
  host_query out;
  CUSTOS_TRY(out.hosts, wanted_in(r, "host"));
  CUSTOS_TRY(out.states, wanted_in(r, "state"));
  CUSTOS_TRY(out.images, wanted_in(r, "image"));
  CUSTOS_TRY(out.clusters, wanted_in(r, "cluster"));
  if (const auto given = r.query.find("search"); given != r.query.end())
    out.search = text::lower_case(given->second);
  if (const auto given = r.query.find("sort"); given != r.query.end()) {
    out.descends = given->second.starts_with('-');
    out.sort = given->second.substr(out.descends ? 1 : 0);
    if (out.sort != "state" && out.sort != "host" && out.sort != "since" && out.sort != "image")
      return field_error(errc::invalid_argument, "sort",
                         "expected state, host, since or image; with - before it, descending");
  }
  if (const auto given = r.query.find("next-boot"); given != r.query.end()) {
    if (given->second != "waiting")
      return field_error(errc::invalid_argument, "next-boot", "expected waiting");
    out.only_next_boots = true;
  }
  CUSTOS_TRY(out.boot, attestation::boot_filter_of(r));
  if (const auto given = r.query.find("boot"); given != r.query.end()) {
    if (given->second != "unknown")
      return field_error(errc::invalid_argument, "boot", "expected unknown");
    out.only_unknown_boots = true;
  }
  CUSTOS_CHECK(read_position(r, out));
  CUSTOS_CHECK(read_count(r, "offset", UINT32_MAX, out.offset));
  CUSTOS_CHECK(read_count(r, "limit", listed_hosts_max, out.limit));
  CUSTOS_CHECK(read_count(r, "max-age-s", listing_age_s_max, out.max_age_s));
  return out;
}

listed_host listed_host_of(const bj::object& from) {
  using json::text_of;
  listed_host out{{text_of(from, "host"), text_of(from, "state"), json::number_of(from, "since"),
                   text_of(from, "image"), text_of(from, "why"), text_of(from, "change"),
                   json::is_true(from, "awaits_approval"), false, text_of(from, "check"),
                   text_of(from, "firmware"), text_of(from, "next_boot")},
                  text_of(from, "cluster"),
                  text_of(from, "authority")};
  out.change_facts = listed_facts(from, "change_facts", out.change);
  out.next_boot_facts = listed_facts(from, "next_boot_facts", out.next_boot);
  if (const auto* const check = json::value_of(from, "boot_check").if_object())
    out.boot_check = protocol::decode<protocol::reported_check>(*check);
  out.running = listed_summary(from);
  out.is_rejected = from.contains("rejection");
  if (const auto* const decision =
          json::value_of(from, out.is_rejected ? "rejection" : "quarantine").if_object())
    out.decision = std::make_shared<protocol::host_decision>(
        protocol::decode<protocol::host_decision>(*decision));
  return out;
}

bj::object page_of_hosts(const host_listing& all, const host_query& wanted) {
  bj::object states;
  bj::object images;
  boot_counts boots;
  std::vector<const listed_host*> matching;
  for (const auto& h : all.hosts) {
    count_in(states, h.state);
    if (!h.image.empty())
      count_in(images, h.image);
    if (is_wanted(h, wanted) && is_boot_wanted(h, wanted, boots))
      matching.push_back(&h);
  }
  sort_hosts(matching, wanted);
  bj::array page;
  for (auto i = first_of_page(matching, wanted); i < matching.size() && page.size() < wanted.limit;
       ++i)
    page.push_back(json_of_listed(*matching[i]));
  bj::object out{{"hosts", std::move(page)},
                 {"matching", matching.size()},
                 {"states", std::move(states)},
                 {"images", std::move(images)},
                 {"details", bj::value_from(all.missing)},
                 {"as_of", all.as_of}};
  if (wanted.after.empty())
    out["kernels"] = count_kernels(all.hosts);
  if (!wanted.boot.empty()) {
    out["unknown_boots"] = boots.unknown;
    out["claimed_boots"] = boots.claimed;
  }
  return out;
}

} // namespace custos::coordinator
