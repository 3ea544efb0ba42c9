#include "actors/coordinator/documents/host_listing.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::uint32_t listed_hosts_max = 1000;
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

bool is_wanted(const listed_host& h, const host_query& q) {
  const auto mentions = [&q](const std::string& text) {
    return std::search(text.begin(), text.end(), q.search.begin(), q.search.end(),
                       [](char a, char b) { return text::lower_case(a) == b; }) != text.end();
  };
  return q.hosts.takes(h.host) && q.states.takes(h.state) && q.images.takes(h.image) &&
         q.clusters.takes(h.cluster) &&
         (q.search.empty() || mentions(h.host) || mentions(h.image) || mentions(h.why));
}

/// Hosts that are equal stay in the order of their ids.
void sort_hosts(std::vector<const listed_host*>& hosts, const host_query& q) {
  const auto by = [&](auto key) {
    std::stable_sort(hosts.begin(), hosts.end(), [&](const auto* a, const auto* b) {
      return q.descends ? key(*b) < key(*a) : key(*a) < key(*b);
    });
  };
  if (q.sort == "state")
    by(urgency_rank);
  else if (q.sort == "since")
    by(std::mem_fn(&host_state::since));
  else
    by(std::mem_fn(q.sort == "image" ? &host_state::image : &host_state::host));
}

} // namespace

result<host_query> host_query_of(const http::request& r) {
  CUSTOS_CHECK(check_parameters(r, {"host", "state", "image", "cluster", "search", "sort", "offset",
                                    "limit", "max-age-s", "patience-ms"}));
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
  CUSTOS_CHECK(read_count(r, "offset", UINT32_MAX, out.offset));
  CUSTOS_CHECK(read_count(r, "limit", listed_hosts_max, out.limit));
  CUSTOS_CHECK(read_count(r, "max-age-s", listing_age_s_max, out.max_age_s));
  return out;
}

bj::object page_of_hosts(const host_listing& all, const host_query& wanted) {
  bj::object states;
  bj::object images;
  std::vector<const listed_host*> matching;
  for (const auto& h : all.hosts) {
    states[h.state] = json::number_of(states, h.state) + 1;
    if (!h.image.empty())
      images[h.image] = json::number_of(images, h.image) + 1;
    if (is_wanted(h, wanted))
      matching.push_back(&h);
  }
  sort_hosts(matching, wanted);
  bj::array page;
  for (std::size_t i = wanted.offset; i < matching.size() && page.size() < wanted.limit; ++i) {
    const auto& h = *matching[i];
    page.push_back(bj::object{{"host", h.host},
                              {"state", h.state},
                              {"since", h.since},
                              {"image", h.image},
                              {"why", h.why},
                              {"awaits_approval", h.awaits_approval},
                              {"cluster", h.cluster},
                              {"authority", h.authority}});
  }
  return {{"hosts", std::move(page)},
          {"matching", matching.size()},
          {"states", std::move(states)},
          {"images", std::move(images)},
          {"details", bj::value_from(all.missing)},
          {"as_of", all.as_of}};
}

} // namespace custos::coordinator
