#include "cli/audit/audit_source.hpp"

#include "actors/audit/copies.hpp"
#include "actors/audit/site/site_search.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/commands.hpp"
#include "cli/earlier/missing_routes.hpp"
#include "cli/since.hpp"
#include "cli/warn.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::cli {

namespace {

audit::log_server through_coordinator(session& s, std::string name, const std::string& base) {
  return {std::move(name), [&s, base](const audit::log_request& asked) {
            return s.ask_text("GET", base + asked.path_and_query());
          }};
}

audit::log_server coordinator_itself(session& s) {
  return through_coordinator(s, std::string(audit::coordinator_log_prefix), "/api/custos/v1/audit");
}

audit::log_server node_at(session& s, const std::string& url) {
  return {url, [&s, url](const audit::log_request& asked) {
            return s.exchange(url, "GET", "/audit/v1" + asked.path_and_query(), {});
          }};
}

/// `cluster` is a segment of a path.
result<std::vector<audit::log_server>> nodes_of_cluster(session& s, const std::string& cluster) {
  CUSTOS_TRY(const auto members, s.ask("GET", clusters_path + "/" + cluster + "/members"));
  const auto logs = "/api/custos/v1/trust-authority-clusters/" + cluster + "/audit/members/";
  std::vector<audit::log_server> out;
  for (const auto& member : members.is_array() ? members.get_array() : boost::json::array()) {
    CUSTOS_TRY(
        const auto name,
        needed_text(member, "id", "unexpected response from the coordinator: expected nodes"));
    out.push_back(through_coordinator(s, name, logs + segment(name)));
  }
  return out;
}

result<std::vector<audit::log_server>> nodes_of_place(session& s, const audit_place& place) {
  if (!place.all_nodes && !place.node.empty())
    return std::vector{node_at(s, place.node)};
  if (!place.all_nodes) {
    // A coordinator that manages only hosts has no nodes.
    CUSTOS_TRY(const auto clusters, s.clusters(cluster_kind::trust_authority));
    if (clusters.empty())
      return std::vector<audit::log_server>();
  }
  CUSTOS_TRY(const auto cluster, s.cluster(cluster_kind::trust_authority));
  CUSTOS_TRY(auto nodes, nodes_of_cluster(s, cluster));
  if (nodes.empty() && place.all_nodes)
    return field_error(errc::not_found, "--all-nodes", "the cluster has no nodes in the inventory");
  return nodes;
}

audit::search_rules rules_of_place(const audit_place& place) {
  const auto is_wanted = [&place](const std::string& log) {
    const bool is_coordinators = log.starts_with(audit::coordinator_log_prefix);
    if (!place.log.empty())
      return log == place.log || (is_coordinators && place.log == "coordinator");
    return place.site || !is_coordinators;
  };
  // This fails unless the copies can stand in for the server.
  const auto excuse = [&place](const error& why) -> result<std::string> {
    if (!passes(why) || (!place.all_nodes && !place.node.empty()))
      return why;
    return complaint_of(why);
  };
  return {is_wanted, excuse};
}

audit_sources sources_of_trails(audit::site_trails site) {
  audit_sources out{{}, std::move(site.gaps)};
  for (const auto& chain : site.trails) {
    audit_source source{chain.log,
                        std::bind_front(&audit::trail::read, chain),
                        {},
                        chain.has_original,
                        chain.other_copies};
    for (const auto& piece : chain.pieces)
      if (!piece.keeper.empty())
        source.keepers.push_back(piece.keeper);
    out.all.push_back(std::move(source));
  }
  return out;
}

result<void> add_standby_gaps(session& s, audit_sources& to) {
  const auto group = or_empty_without_route(read_coordinators(s));
  if (!group) // A coordinator that is down has its gap already.
    return passes(group.failure()) ? result<void>() : group.failure();
  for (const auto& one : group->coordinators)
    if (!one.answers) {
      to.gaps.push_back(audit::standby_gap(one.name));
      to.silent.push_back(to.gaps.back().log);
    }
  return {};
}

result<audit_sources> sources_with_copies(session& s, const audit_place& place) {
  CUSTOS_TRY(const auto nodes, nodes_of_place(s, place));
  std::optional<audit::log_server> active;
  if (place.node.empty())
    active = coordinator_itself(s);
  CUSTOS_TRY(auto site, audit::find_trails(active, nodes, rules_of_place(place)));
  auto found = sources_of_trails(std::move(site));
  for (const auto& node : nodes) {
    const auto is_original = [&node](const audit_source& one) {
      return one.name == node.name && one.has_original;
    };
    if (std::ranges::contains(found.all, node.name, &audit_source::name) &&
        std::ranges::none_of(found.all, is_original))
      found.silent.push_back(node.name);
  }
  if (place.node.empty() && (place.site || place.log == "coordinator"))
    CUSTOS_CHECK(add_standby_gaps(s, found));
  if (!place.log.empty() && found.all.empty() && found.gaps.empty())
    return field_error(errc::not_found, "--log",
                       "no node that answers has a log named " + place.log +
                           "; `custos audit verify` lists the logs");
  return found;
}

} // namespace

void add_site_options(CLI::App* command, audit_place& place) {
  command->add_option(
      "--node", place.node,
      "Node whose log is read instead of the site's, https://host:port; with --site "
      "or --log, also the copies that it keeps");
  auto* const site = command->add_flag(
      "--site", place.site,
      "With --node: all logs and copies that it keeps. Without --node, all logs of the site are "
      "the default");
  command
      ->add_option(
          "--log", place.log,
          "One log of the site, even if only copies are left: a node's name, or coordinator")
      ->excludes(site);
}

void add_place_options(CLI::App* command, audit_place& place) {
  add_site_options(command, place);
  add_folder(command, "--directory", place.directory, "Directory of a log, read offline")
      ->excludes("--node", "--site", "--log");
}

audit_place with_default(audit_place place) {
  if (place.node.empty() && place.directory.empty() && !place.uses_copies())
    place.site = true;
  return place;
}

void audit_sources::print_gaps(bool with_beginnings) const {
  for (const auto& gap : gaps)
    if (with_beginnings || gap.kind != audit::gap_kind::beginning)
      warn("Gap in the log of " + gap.log + ": " + gap.message);
}

result<void> audit_sources::check_reachable() const {
  const auto found = std::ranges::find(gaps, audit::gap_kind::unreachable, &audit::trail_gap::kind);
  if (found == gaps.end())
    return {};
  return make_error(errc::unavailable,
                    "the records of " + found->log + " are incomplete; try again when it answers");
}

result<void> audit_sources::check_complete() const {
  if (const auto broken = std::ranges::find(gaps, audit::gap_kind::broken, &audit::trail_gap::kind);
      broken != gaps.end())
    return make_error(errc::corrupted,
                      "the log of " + broken->log + " is broken; run `custos audit verify`");
  CUSTOS_CHECK(check_reachable());
  if (silent.empty())
    return {};
  return make_error(errc::unavailable,
                    silent.front() + " does not answer, so its newest records may be missing; try "
                                     "again when it answers, or remove it if it is lost");
}

result<audit_sources> sources_of(session& s, const audit_place& named) {
  const auto place = with_default(named);
  if (place.uses_copies())
    return sources_with_copies(s, place);
  if (place.directory.empty())
    return audit_sources{{{"", audit::pages_of(node_at(s, place.node))}}};
  const auto read = [directory = place.directory](const auto& query) -> result<audit::record_page> {
    CUSTOS_TRY(const auto last, audit::last_record(directory));
    return audit::read_page(directory, query, last);
  };
  return audit_sources{{{"", read}}};
}

result<std::string> record_time_of(const char* option, const std::string& given, std::int64_t now) {
  if (given.empty())
    return given;
  const auto query = audit::query_of({{"since", moment_of(given, now)}});
  if (!query)
    return field_error(errc::invalid_argument, option,
                       "expected yesterday, today, a span such as \"3 days\" or 2h, a day such as "
                       "2026-01-31, or a time in UTC such as 2026-01-31T12:00:00Z");
  return query->since;
}

result<void> read_all(const audit_source& from, audit::record_query query,
                      const std::function<result<bool>(const std::string& line)>& use) {
  query.limit = audit::page_records_max;
  while (true) {
    CUSTOS_TRY(const auto page, from.read(query));
    for (const auto& line : page.lines) {
      CUSTOS_TRY(const auto goes_on, use(line));
      if (!goes_on)
        return {};
    }
    if (!page.more || page.next <= query.after)
      return {};
    query.after = page.next;
  }
}

} // namespace custos::cli
