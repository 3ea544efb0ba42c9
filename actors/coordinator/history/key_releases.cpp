#include "actors/coordinator/history/key_releases.hpp"

#include "actors/audit/changes/logged_change.hpp"
#include "actors/coordinator/history/host_history.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr unsigned counted_pages_per_call_max = 50;

/// Rounds "2026-01-31T12:07:31Z" down to "2026-01-31T12:05:00Z".
std::string step_of_record(const std::string& time) {
  static_assert(history_step_s == 300);
  constexpr std::size_t last_digit_of_minute = 15;
  const bool is_late = time.size() > last_digit_of_minute && time[last_digit_of_minute] >= '5';
  return time.substr(0, last_digit_of_minute) + (is_late ? "5:00Z" : "0:00Z");
}

} // namespace

std::uint64_t key_releases::last_counted(const std::string& chain) {
  const std::lock_guard guard(mutex_);
  return chains_[chain].counted;
}

result<void> key_releases::count(const std::string& chain, const audit::record_page& page) {
  const std::lock_guard guard(mutex_);
  auto& known = chains_[chain];
  for (const auto& line : page.lines) {
    CUSTOS_TRY(const auto logged, audit::record_of(line));
    const auto& r = logged.record;
    // Another call may have counted the same page in the meantime.
    if (logged.sequence <= known.counted ||
        (r.action != "key.generate" && r.action != "key.decrypt"))
      continue;
    auto& step = known.steps[step_of_record(logged.time)];
    ++(r.outcome == "ok" ? step.released : step.refused);
    known.counted = logged.sequence;
  }
  known.counted = std::max(known.counted, page.next);
  return {};
}

/// A chain whose id has changed is counted again, so its former counts must go.
void key_releases::drop_old(const site_logs& logs, const std::string& since) {
  const std::lock_guard guard(mutex_);
  std::erase_if(chains_, [&logs](const auto& one) {
    return std::ranges::find(logs.chains(), one.first, &site_chain::id) == logs.chains().end();
  });
  for (auto& [id, known] : chains_)
    known.steps.erase(known.steps.begin(), known.steps.lower_bound(since));
}

async<bool> key_releases::catch_up_with(site_logs& logs, const site_chain& chain,
                                        std::string since) {
  audit::record_query query;
  query.action = "key.*";
  query.since = std::move(since);
  query.limit = audit::page_records_max;
  for (unsigned pages = 0; pages < counted_pages_per_call_max; ++pages) {
    query.after = last_counted(chain.id);
    CUSTOS_CO_TRY(const auto page, co_await logs.read(chain, query));
    CUSTOS_CO_CHECK(count(chain.id, page));
    if (!page.more || page.next <= query.after)
      co_return true;
  }
  co_return false;
}

later<bool> key_releases::catch_up(site_logs& logs, std::int64_t now) {
  // The first step of a series may begin up to an hour before its period.
  const auto since = timestamp(now - (history_hours_max + 1) * 3600);
  drop_old(logs, since);
  bool is_complete = true;
  for (const auto& chain : logs.chains()) {
    if (audit::node_of_log(chain.trail.log).empty())
      continue;
    const auto caught_up = co_await catch_up_with(logs, chain, since);
    is_complete = is_complete && caught_up && *caught_up;
  }
  co_return is_complete&& std::ranges::none_of(logs.gaps(), [](const audit::trail_gap& gap) {
    return gap.kind == audit::gap_kind::unreachable || gap.kind == audit::gap_kind::broken;
  });
}

bj::array key_releases::points(std::int64_t from, std::int64_t to, std::int64_t step_s) const {
  const std::lock_guard guard(mutex_);
  bj::array out;
  for (auto at = from - from % step_s; at <= to; at += step_s) {
    const auto begin = timestamp(at);
    const auto end = timestamp(at + step_s);
    counts sum;
    for (const auto& [id, known] : chains_)
      for (auto step = known.steps.lower_bound(begin);
           step != known.steps.end() && step->first < end; ++step) {
        sum.released += step->second.released;
        sum.refused += step->second.refused;
      }
    out.push_back(bj::object{{"at", at}, {"released", sum.released}, {"refused", sum.refused}});
  }
  return out;
}

} // namespace custos::coordinator
