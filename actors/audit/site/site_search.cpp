#include "actors/audit/site/site_search.hpp"

#include "actors/audit/copies.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/text/printable.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::audit {

namespace {

class piece_search {
public:
  explicit piece_search(const search_rules& rules) : rules_(rules) {}

  /// Returns false if the node does not answer. Otherwise `node` gets the name that it reports.
  result<bool> add_copies(log_server& node) {
    const auto answer = node.get({"/copies"});
    if (!answer && answer.failure().code == errc::not_found)
      return true; // The node or the coordinator is of a release without copies.
    if (!answer && answer.failure().code == errc::storage_failure) {
      gaps_.push_back({node.name, gap_kind::unreachable,
                       "its copies of other logs cannot be listed: " + answer.failure().message});
      return true;
    }
    if (!answer) {
      CUSTOS_CHECK(note_silence(node, answer.failure()));
      return false;
    }
    CUSTOS_TRY(const auto list, copy_list_of(*answer));
    node.name = text::printable(list.node);
    for (const auto& one : list.copies) {
      if (!rules_.is_wanted(one.log))
        continue;
      const auto number = std::to_string(one.copy);
      if (one.problem.empty())
        pieces_.push_back(
            {one.log, node.name, one.first, one.last.sequence,
             pages_of(node, "/copies/" + http::percent_encoded(one.log) + "/" + number)});
      else
        gaps_.push_back({one.log, gap_kind::broken,
                         "copy " + number + " on " + node.name + " is damaged: " + one.problem});
    }
    return true;
  }

  result<void> add_original(const log_server& server) {
    if (!rules_.is_wanted(server.name))
      return {};
    log_piece piece{server.name, "", 0, 0, pages_of(server)};
    record_query oldest;
    oldest.limit = 1;
    const auto page = piece.read(oldest);
    if (!page)
      return note_silence(server, page.failure());
    piece.first = page->lines.empty() ? 0 : sequence_of(page->lines.front());
    piece.last = page->last;
    pieces_.push_back(std::move(piece));
    return {};
  }

  site_trails finish() {
    auto site = assemble_trails(std::move(pieces_));
    site.gaps.insert(site.gaps.begin(), gaps_.begin(), gaps_.end());
    for (const auto& [log, why] : silent_)
      if (std::ranges::find(site.trails, log, &trail::log) == site.trails.end())
        site.gaps.push_back(
            {log, gap_kind::unreachable, "its log cannot be read, and no copy was found: " + why});
    return site;
  }

private:
  result<void> note_silence(const log_server& server, const error& why) {
    CUSTOS_TRY(auto reason, rules_.excuse(why));
    if (rules_.is_wanted(server.name))
      silent_.emplace_back(shown_name(server.name), std::move(reason));
    return {};
  }

  const search_rules& rules_;
  std::vector<log_piece> pieces_;
  std::vector<trail_gap> gaps_;
  std::vector<std::pair<std::string, std::string>> silent_; ///< The names of logs, with reasons.
};

} // namespace

page_reader pages_of(const log_server& server, const std::string& copy_path) {
  return [get = server.get, copy_path](const record_query& query) -> result<record_page> {
    const log_request request{copy_path + "/records", query};
    CUSTOS_TRY(const auto answer, get(request));
    return page_of(answer);
  };
}

result<site_trails> find_trails(const std::optional<log_server>& coordinator,
                                std::vector<log_server> nodes, const search_rules& rules) {
  piece_search search(rules);
  std::vector<log_server> answering;
  if (coordinator)
    answering.push_back(*coordinator);
  for (auto& node : nodes) {
    CUSTOS_TRY(const bool answers, search.add_copies(node));
    if (answers)
      answering.push_back(std::move(node));
  }
  for (const auto& server : answering)
    CUSTOS_CHECK(search.add_original(server));
  return search.finish();
}

boost::json::object json_of(const trail_gap& gap) {
  return {{"log", gap.log}, {"kind", to_string(gap.kind)}, {"message", gap.message}};
}

trail_gap standby_gap(const std::string& coordinator) {
  return {"coordinator " + coordinator, gap_kind::end,
          "it does not answer; records that it has not copied to a node are only in the "
          "folder audit of its data directory"};
}

result<void> check_copy_signer(const std::string& log, const chain_summary& found) {
  const auto signer = found.newest->signer();
  if (!log.starts_with(coordinator_log_prefix) && signer != "node:" + log)
    return corrupted("the copy is signed by \"" + signer + "\", not by the node itself");
  return {};
}

} // namespace custos::audit
