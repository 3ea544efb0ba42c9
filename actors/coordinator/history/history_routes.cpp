#include "actors/coordinator/history/history_routes.hpp"

#include "actors/coordinator/history/host_history.hpp"
#include "actors/coordinator/history/key_releases.hpp"
#include "actors/coordinator/history/site_page.hpp"
#include "adapters/text/characters.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::int64_t history_hour_s = 3600;
constexpr std::int64_t history_hours_usual = 24;
/// Keys are counted by the hour in a longer period.
constexpr std::int64_t finely_counted_hours_max = 6;

result<std::int64_t> history_hours_of(call& c) {
  const auto given = c.request.query.find("hours");
  if (given == c.request.query.end())
    return history_hours_usual;
  const auto hours = text::number_of<std::int64_t>(given->second).value_or(0);
  if (hours < 1 || hours > history_hours_max)
    return field_error(errc::invalid_argument, "hours",
                       "expected 1 to " + std::to_string(history_hours_max));
  return hours;
}

async<reply> show_site_log(const rooms& in, const call& c, const audit::site_query& wanted) {
  site_logs logs(in, c.patience);
  CUSTOS_CO_CHECK(co_await logs.find());
  const auto page = co_await site_page(logs, wanted);
  co_return page;
}

async<reply> show_history(const rooms& in, const call& c, key_releases& releases,
                          std::int64_t hours) {
  const auto now = in.now();
  const auto from = now - hours * history_hour_s;
  site_logs logs(in, c.patience);
  CUSTOS_CO_CHECK(co_await logs.find());
  const bool is_complete = co_await releases.catch_up(logs, now);
  CUSTOS_CO_TRY(auto hosts, co_await host_series(in, from, c.patience));
  const auto step_s = hours <= finely_counted_hours_max ? history_step_s : history_hour_s;
  bj::object out{{"from", from}, {"to", now}};
  out["hosts"] = std::move(hosts);
  out["keys"] = bj::object{{"step_s", step_s},
                           {"complete", is_complete},
                           {"points", releases.points(from, now, step_s)}};
  co_return out;
}

} // namespace

void add_history_operations(operations& to, const rooms& in) {
  to.read(
      {"GET", "/custos/v1/audit/site", "", privilege::read_audit,
       "The audit logs of all nodes and coordinators as sentences, newest first, in pages"},
      [](call& c) { return audit::site_query_of(c.request.query); },
      [&in](call& c, const audit::site_query& wanted) { return show_site_log(in, c, wanted); });
  to.read({"GET", "/custos/v1/history", "", privilege::read_audit,
           "The states of hosts and the number of released keys over the last `hours`"},
          history_hours_of,
          [&in, releases = std::make_shared<key_releases>()](call& c, const std::int64_t& hours) {
            return show_history(in, c, *releases, hours);
          });
}

} // namespace custos::coordinator
