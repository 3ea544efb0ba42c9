#pragma once
// One page of thousands of hosts: filtered, sorted and counted. Pure.

#include "actors/coordinator/api/filter.hpp"
#include "actors/coordinator/hosts/host_states.hpp"
#include "messages/protocol/attestation/boot_filter.hpp"
#include "messages/protocol/host_report.hpp"

namespace custos::coordinator {

inline constexpr std::uint32_t listed_hosts_max = 1000;
/// A command waits for the answers of at most this many hosts. In a larger fleet it uses the
/// answers that the coordinator has gathered in the background.
inline constexpr std::size_t awaited_hosts_max = 2000;

struct listed_host : host_state {
  std::string cluster;   ///< its trusted cluster; empty: it is in none of this coordinator
  std::string authority; ///< the trust authority cluster that judged it; empty: none did
  std::optional<protocol::reported_check> boot_check = {};
  std::vector<protocol::held_key> held_keys = {}; ///< They are not in the pages of a list.
  bool has_unreadable_keys = false;               ///< Nor is this.
};
/// Reads a host of a page.
listed_host listed_host_of(const boost::json::object& from);

struct host_listing {
  std::vector<listed_host> hosts;       ///< by id
  std::vector<std::string> missing;     ///< nodes whose verdicts it lacks, and why
  std::int64_t as_of = 0;               ///< unix seconds
  attestation::boot_filter filter = {}; ///< The nodes have judged each boot by this.
};

struct host_query {
  wanted_set hosts, states, images, clusters;
  std::string search;         ///< a part of id, image or reason, in lower case
  std::string sort = "state"; ///< or "host", "since", "image"
  bool descends = false;
  bool only_next_boots = false; ///< Only hosts whose announced boot waits for approval are wanted.
  /// If `after` is set, the page begins after the place of that host with that state.
  std::string after, after_state;
  std::uint32_t offset = 0;
  std::uint32_t limit = 100;
  std::uint32_t max_age_s = 0; ///< of a listing that will do
  attestation::boot_filter boot;
  /// Only hosts are wanted that `boot` cannot judge or, if that is empty, whose facts are unknown.
  bool only_unknown_boots = false;
};
/// Of the parameters; errc::invalid_argument names the one that is wrong.
result<host_query> host_query_of(const http::request& r);

/// {"hosts", "matching", "states", "images", "details", "as_of"}; `states` and `images` count all
/// hosts, whatever the filter. So does "kernels", which a page after a position lacks. With a boot
/// filter, which `all` must have been made for, it adds "unknown_boots" and "claimed_boots".
boost::json::object page_of_hosts(const host_listing& all, const host_query& wanted);

} // namespace custos::coordinator
