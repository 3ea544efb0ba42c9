#include "runtime/cli/audit/audit_source.hpp"

#include "actors/audit/copies.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "runtime/cli/commands.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <iostream>
#include <unistd.h>

namespace custos::cli {

namespace {

/// A process with an audit log. `get` takes a path below its audit API, such as "/records".
struct audit_server {
  std::string name;
  std::function<result<std::string>(const std::string& path)> get;
};

audit_server through_coordinator(session& s, std::string name, const std::string& base) {
  return {std::move(name),
          [&s, base](const std::string& path) { return s.ask_text("GET", base + path); }};
}

audit_server coordinator_itself(session& s) {
  return through_coordinator(s, std::string(audit::coordinator_log_prefix), "/api/custos/v1/audit");
}

audit_server node_at(session& s, const std::string& url) {
  return {url, [&s, url](const std::string& path) {
            return s.exchange(url, "GET", "/audit/v1" + path, {});
          }};
}

audit::page_reader pages_of(const audit_server& server, const std::string& copy_path = "") {
  return [get = server.get,
          copy_path](const audit::record_query& query) -> result<audit::record_page> {
    CUSTOS_TRY(const auto answer, get(copy_path + "/records" + audit::text_of(query)));
    return audit::page_of(answer);
  };
}

/// `cluster` is a segment of a path.
result<std::vector<audit_server>> nodes_of_cluster(session& s, const std::string& cluster) {
  CUSTOS_TRY(const auto members, s.ask("GET", clusters_path + "/" + cluster + "/members"));
  const auto logs = "/api/custos/v1/trust-authority-clusters/" + cluster + "/audit/members/";
  std::vector<audit_server> out;
  for (const auto& member : members.is_array() ? members.get_array() : boost::json::array()) {
    CUSTOS_TRY(
        const auto name,
        needed_text(member, "id", "unexpected response from the coordinator: expected nodes"));
    out.push_back(through_coordinator(s, name, logs + segment(name)));
  }
  return out;
}

result<std::vector<audit_server>> nodes_of_place(session& s, const audit_place& place) {
  if (!place.all_nodes && !place.node.empty())
    return std::vector{node_at(s, place.node)};
  if (!place.all_nodes) {
    // A coordinator that manages only hosts has no nodes.
    CUSTOS_TRY(const auto clusters, s.clusters(cluster_kind::trust_authority));
    if (clusters.empty())
      return std::vector<audit_server>();
  }
  CUSTOS_TRY(const auto cluster, s.cluster(cluster_kind::trust_authority));
  CUSTOS_TRY(auto nodes, nodes_of_cluster(s, cluster));
  if (nodes.empty() && place.all_nodes)
    return field_error(errc::not_found, "--all-nodes", "the cluster has no nodes in the inventory");
  return nodes;
}

/// Finds the originals and copies of the logs that a place asks for.
class piece_search {
public:
  explicit piece_search(const audit_place& place) : place_(place) {}

  /// Returns false if the node does not answer. Otherwise `node` gets the name that it reports.
  result<bool> add_copies(audit_server& node) {
    const auto answer = node.get("/copies");
    if (!answer && answer.failure().code == errc::not_found)
      return true; // The node or the coordinator is of a release without copies.
    if (!answer && answer.failure().code == errc::storage_failure) {
      gaps_.push_back({node.name, audit::gap_kind::unreachable,
                       "its copies of other logs cannot be listed: " + answer.failure().message});
      return true;
    }
    if (!answer) {
      CUSTOS_CHECK(note_silence(node, answer.failure()));
      return false;
    }
    CUSTOS_TRY(const auto list, audit::copy_list_of(*answer));
    node.name = text::printable(list.node);
    for (const auto& one : list.copies) {
      if (!is_wanted(one.log))
        continue;
      const auto number = std::to_string(one.copy);
      if (one.problem.empty())
        pieces_.push_back({one.log, node.name, one.first, one.last.sequence,
                           pages_of(node, "/copies/" + segment(one.log) + "/" + number)});
      else
        gaps_.push_back({one.log, audit::gap_kind::broken,
                         "copy " + number + " on " + node.name + " is damaged: " + one.problem});
    }
    return true;
  }

  result<void> add_original(const audit_server& server) {
    if (!is_wanted(server.name))
      return {};
    audit::log_piece piece{server.name, "", 0, 0, pages_of(server)};
    audit::record_query oldest;
    oldest.limit = 1;
    const auto page = piece.read(oldest);
    if (!page)
      return note_silence(server, page.failure());
    piece.first = page->lines.empty() ? 0 : audit::sequence_of(page->lines.front());
    piece.last = page->last;
    pieces_.push_back(std::move(piece));
    return {};
  }

  audit_sources finish() {
    auto site = audit::assemble_trails(std::move(pieces_));
    audit_sources out{{}, std::move(gaps_)};
    std::ranges::move(site.gaps, std::back_inserter(out.gaps));
    for (const auto& [log, why] : silent_)
      if (std::ranges::find(site.trails, log, &audit::trail::log) == site.trails.end())
        out.gaps.push_back({log, audit::gap_kind::unreachable,
                            "its log cannot be read, and no copy was found: " + why});
    for (const auto& chain : site.trails) {
      audit_source source{
          chain.log, std::bind_front(&audit::trail::read, chain), {}, chain.has_original};
      for (const auto& piece : chain.pieces)
        if (!piece.keeper.empty())
          source.keepers.push_back(piece.keeper);
      out.all.push_back(std::move(source));
    }
    return out;
  }

private:
  [[nodiscard]] bool is_wanted(const std::string& log) const {
    const bool is_coordinators = log.starts_with(audit::coordinator_log_prefix);
    if (!place_.log.empty())
      return log == place_.log || (is_coordinators && place_.log == "coordinator");
    return place_.site || !is_coordinators;
  }

  /// Fails unless the copies can stand in for the server.
  result<void> note_silence(const audit_server& server, const error& why) {
    if (!passes(why) || (!place_.all_nodes && !place_.node.empty()))
      return why;
    if (is_wanted(server.name))
      silent_.emplace_back(audit::shown_name(server.name), complaint_of(why));
    return {};
  }

  const audit_place& place_;
  std::vector<audit::log_piece> pieces_;
  std::vector<audit::trail_gap> gaps_;
  std::vector<std::pair<std::string, std::string>> silent_; ///< The names of logs, with reasons.
};

/// A standby serves no calls and sends no records, so only the copies of its log can be read.
result<void> add_standby_gaps(session& s, std::vector<audit::trail_gap>& gaps) {
  const auto answer = s.ask("GET", std::string("/api/custos/v1/coordinators"));
  if (!answer) // An earlier release has no such route, and a coordinator that is down has its gap.
    return answer.failure().code == errc::not_found || passes(answer.failure()) ? result<void>()
                                                                                : answer.failure();
  for (const auto& one : json::array_of(json::object_in(*answer), "coordinators"))
    if (!json::is_true(json::object_in(one), "active"))
      gaps.push_back({"coordinator " + json::text_of(json::object_in(one), "name"),
                      audit::gap_kind::end,
                      "it is not the active one; records that it has not copied to a node are only "
                      "in the folder audit of its data directory"});
  return {};
}

result<audit_sources> sources_with_copies(session& s, const audit_place& place) {
  CUSTOS_TRY(auto nodes, nodes_of_place(s, place));
  piece_search search(place);
  std::vector<audit_server> answering;
  if (place.node.empty())
    answering.push_back(coordinator_itself(s));
  for (auto& node : nodes) {
    CUSTOS_TRY(const bool answers, search.add_copies(node));
    if (answers)
      answering.push_back(std::move(node));
  }
  for (const auto& server : answering)
    CUSTOS_CHECK(search.add_original(server));
  auto found = search.finish();
  if (place.node.empty() && (place.site || place.log == "coordinator"))
    CUSTOS_CHECK(add_standby_gaps(s, found.gaps));
  if (!place.log.empty() && found.all.empty() && found.gaps.empty())
    return field_error(errc::not_found, "--log",
                       "no node that answers has a log named " + place.log +
                           "; `custos audit verify --site` lists the logs");
  return found;
}

} // namespace

void add_site_options(CLI::App* command, audit_place& place) {
  command->add_option("--node", place.node,
                      "Node whose log is read, https://host:port; with --site or --log, also the "
                      "copies that it keeps");
  auto* const site = command->add_flag(
      "--site", place.site,
      "The logs of the coordinator and all nodes, from copies where the original is gone; the "
      "default on a terminal, while scripts get the coordinator's log");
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
    place.site = ::isatty(STDOUT_FILENO) == 1;
  return place;
}

void audit_sources::print_gaps(bool with_beginnings) const {
  for (const auto& gap : gaps)
    if (with_beginnings || gap.kind != audit::gap_kind::beginning)
      std::cerr << text::printable("Gap in the log of " + gap.log + ": " + gap.message) << "\n";
}

result<void> audit_sources::check_reachable() const {
  const auto found = std::ranges::find(gaps, audit::gap_kind::unreachable, &audit::trail_gap::kind);
  if (found == gaps.end())
    return {};
  return make_error(errc::unavailable,
                    "the records of " + found->log + " are incomplete; try again when it answers");
}

result<audit_sources> sources_of(session& s, const audit_place& place) {
  if (place.uses_copies())
    return sources_with_copies(s, place);
  if (place.directory.empty())
    return audit_sources{
        {{"", pages_of(place.node.empty() ? coordinator_itself(s) : node_at(s, place.node))}}};
  const auto read = [directory = place.directory](const auto& query) -> result<audit::record_page> {
    CUSTOS_TRY(const auto last, audit::last_record(directory));
    return audit::read_page(directory, query, last);
  };
  return audit_sources{{{"", read}}};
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
