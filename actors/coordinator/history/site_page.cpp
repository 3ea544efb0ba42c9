#include "actors/coordinator/history/site_page.hpp"

#include "actors/audit/changes/reversal.hpp"
#include "actors/audit/changes/sentences.hpp"

#include <deque>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// A log can only be read forwards. It is therefore searched in spans, from the newest to the
/// oldest, and each span is wider than the one before.
constexpr std::uint64_t first_span_records = 1000;
constexpr std::uint64_t span_growth = 4;
constexpr std::uint64_t span_records_max = 64000;
/// No further span of a log is begun after this many reads for one page.
constexpr unsigned reads_per_log_max = 32;

struct found_record {
  audit::logged_record logged;
  audit::logged_change change;
};

/// The newest matching records of one chain.
struct chain_window {
  const site_chain* chain = nullptr;
  std::deque<found_record> found; ///< The newest is at the front.
  std::uint64_t floor = 0;        ///< The records up to this one are still to be searched, if any.
  std::string floor_time;         ///< None of those is newer than this.
  unsigned reads = 0;

  [[nodiscard]] std::uint64_t top() const {
    return found.empty() ? floor : found.front().logged.sequence;
  }
};

/// Returns the newest matches among the records after `low` up to the window's floor, by number.
async<std::map<std::uint64_t, found_record>> search_span(site_logs& logs, chain_window& window,
                                                         const audit::site_query& wanted,
                                                         std::uint64_t low) {
  const auto node = audit::node_of_log(window.chain->trail.log);
  const auto& cursor = wanted.cursor;
  const bool continues_by_time = !cursor.time.empty() && !cursor.tops.contains(window.chain->id);
  std::map<std::uint64_t, found_record> out;
  for (auto query : wanted.queries_to(node))
    for (query.after = low; query.after < window.floor;) {
      query.limit = std::min<std::uint64_t>(audit::page_records_max, window.floor - query.after);
      ++window.reads;
      CUSTOS_CO_TRY(const auto page, co_await logs.read(*window.chain, query));
      for (const auto& line : page.lines) {
        CUSTOS_CO_TRY(auto logged, audit::record_of(line));
        const auto number = logged.sequence;
        if (number > window.floor || (continues_by_time && logged.time > cursor.time))
          continue;
        auto change = audit::change_of(node, logged);
        if (wanted.matches(change, logged.record))
          out.try_emplace(number, found_record{std::move(logged), std::move(change)});
        if (out.size() > wanted.records.limit)
          out.erase(out.begin());
      }
      if (!page.more || page.next <= query.after)
        break;
      query.after = page.next;
    }
  co_return out;
}

async<> fill_window(site_logs& logs, chain_window& window, const audit::site_query& wanted) {
  const auto before_first = window.chain->trail.first() - 1;
  const auto limit = wanted.records.limit;
  for (auto span = first_span_records;; span = std::min(span * span_growth, span_records_max)) {
    if (window.floor > before_first) {
      CUSTOS_CO_TRY(const auto next, co_await logs.record_at(*window.chain, window.floor));
      window.floor_time = next.time;
    }
    if (window.floor <= before_first || window.floor_time < wanted.records.since)
      window.floor = 0;
    if (window.floor == 0 || window.found.size() >= limit || window.reads >= reads_per_log_max)
      co_return result<void>();
    const auto low = window.floor - std::min(span, window.floor - before_first);
    CUSTOS_CO_TRY(auto matches, co_await search_span(logs, window, wanted, low));
    window.floor = matches.size() < limit ? low : matches.begin()->first - 1;
    for (auto one = matches.rbegin(); one != matches.rend(); ++one)
      window.found.push_back(std::move(one->second));
  }
}

/// Returns the window with the newest record. Returns null if there is none, or if the unsearched
/// part of another chain could have a newer one.
chain_window* newest_window(std::vector<chain_window>& windows) {
  chain_window* newest = nullptr;
  for (auto& one : windows)
    if (!one.found.empty() &&
        (newest == nullptr || one.found.front().logged.time > newest->found.front().logged.time))
      newest = &one;
  const auto could_be_newer = [newest](const chain_window& one) {
    return one.found.empty() && one.floor != 0 &&
           one.floor_time > newest->found.front().logged.time;
  };
  return newest == nullptr || std::ranges::any_of(windows, could_be_newer) ? nullptr : newest;
}

bj::object site_record_json(const std::string& log, const found_record& one) {
  const auto& r = one.logged.record;
  const bool is_change = audit::is_change(one.change.node, r);
  return {{"time", one.logged.time},
          {"log", log},
          {"sequence", one.logged.sequence},
          {"who", one.change.who},
          {"actor", r.actor},
          {"remote", r.remote},
          {"action", r.action},
          {"object", r.object},
          {"outcome", r.outcome},
          {"detail", r.detail},
          {"host", audit::host_of(one.change)},
          {"change", is_change},
          {"sentence", audit::sentence_of(one.change, r)},
          {"task", one.change.details.task},
          {"undo", is_change ? audit::reverse_command(one.change) : std::string()}};
}

} // namespace

later<bj::object> site_page(site_logs& logs, const audit::site_query& wanted) {
  std::vector<chain_window> windows;
  audit::task_records tasks;
  std::set<std::string> names;
  for (const auto& chain : logs.chains()) {
    auto& window = windows.emplace_back();
    window.chain = &chain;
    window.floor = chain.trail.last();
    if (const auto top = wanted.cursor.tops.find(chain.id); top != wanted.cursor.tops.end())
      window.floor = std::min(window.floor, top->second);
    const auto filled = co_await fill_window(logs, window, wanted);
    if (!filled) {
      logs.add_gap(chain, filled.failure());
      window.floor = 0;
    }
    for (const auto& one : window.found)
      tasks.add(one.change);
    names.insert(chain.trail.log);
  }
  bj::array records;
  audit::site_cursor next{wanted.cursor.time, {}};
  for (auto* from = newest_window(windows); from != nullptr; from = newest_window(windows)) {
    const auto& one = from->found.front();
    if (!wanted.only_changes || !tasks.is_repetition(one.change)) {
      if (records.size() == wanted.records.limit)
        break;
      records.push_back(site_record_json(from->chain->trail.log, one));
    }
    next.time = one.logged.time;
    from->found.pop_front();
  }
  bool has_more = false;
  for (const auto& one : windows) {
    next.tops[one.chain->id] = one.top();
    has_more = has_more || one.top() != 0;
  }
  bj::object out;
  out["records"] = std::move(records);
  out["next"] = has_more ? audit::text_of(next) : std::string();
  out["logs"] = bj::array(names.begin(), names.end());
  out["gaps"] = logs.gaps_json();
  co_return out;
}

} // namespace custos::coordinator
