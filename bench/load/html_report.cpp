#include "bench/load/html_report.hpp"

#include "bench/load/chart.hpp"
#include "bench/load/findings.hpp"

#include <algorithm>
#include <cmath>
#include <limits>

namespace custos::load {

namespace {

/// Points of a chart over time; of a longer run each is several seconds.
constexpr std::size_t points_max = 240;
constexpr double gap = std::numeric_limits<double>::quiet_NaN();

// The policy is a promise: nothing is loaded and nothing runs.
constexpr std::string_view head = R"(<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark">
<style>
:root { --page: #f6f7f9; --card: #fff; --text: #1b2129; --quiet: #5d6775; --line: #e0e4ea;
  --blue: #1f6feb; --orange: #c2570c; --grey: #8a94a3; --red: #cf222e; --green: #1a7f4b;
  --note: #fff4d6; }
@media (prefers-color-scheme: dark) {
  :root { --page: #0f1318; --card: #181d24; --text: #e4e8ee; --quiet: #98a3b2; --line: #2c333d;
    --blue: #6aa5ff; --orange: #f59a52; --grey: #7d8898; --red: #ff7b72; --green: #57c98b;
    --note: #3a3014; }
}
* { box-sizing: border-box; }
body { margin: 0 auto; padding: 24px 16px; max-width: 1080px; background: var(--page);
  color: var(--text); font: 15px/1.5 system-ui, sans-serif; }
h1 { margin: 0 0 4px; font-size: 24px; line-height: 1.25; }
h2 { margin: 0 0 8px; font-size: 15px; }
p { margin: 4px 0; }
header { margin-bottom: 16px; }
.quiet, dt { color: var(--quiet); }
.note { padding: 8px 12px; border-radius: 8px; background: var(--note); }
.grid2 { display: grid; gap: 12px; grid-template-columns: repeat(auto-fit, minmax(min(100%, 440px), 1fr)); }
.grid2 > :last-child:nth-child(odd) { grid-column: 1 / -1; }
.tiles { display: grid; gap: 12px; margin: 16px 0 12px;
  grid-template-columns: repeat(auto-fit, minmax(140px, 1fr)); }
.tiles div, figure, section { margin: 0; padding: 12px 14px; border: 1px solid var(--line);
  border-radius: 10px; background: var(--card); }
.tiles b { display: block; font-size: 24px; line-height: 1.3; font-variant-numeric: tabular-nums; }
.tiles span { color: var(--quiet); font-size: 13px; }
section { margin-top: 12px; overflow-x: auto; }
figcaption { display: flex; flex-wrap: wrap; gap: 0 14px; }
figcaption span { font-size: 13px; color: var(--quiet); }
figcaption span::before { content: ""; display: inline-block; width: 12px; height: 3px;
  margin-right: 5px; vertical-align: middle; background: var(--colour); }
.blue { --colour: var(--blue); } .orange { --colour: var(--orange); }
.grey { --colour: var(--grey); } .red { --colour: var(--red); } .green { --colour: var(--green); }
.plot { display: flex; gap: 8px; }
.plot > svg { display: block; flex: 1; min-width: 0; height: 206px; }
.plot > .scale { flex: 0 0 44px; }
.scale text, .columns text { text-anchor: end; }
svg text { fill: var(--quiet); font-size: 12px; font-variant-numeric: tabular-nums; }
.grid { stroke: var(--line); }
path { fill: none; stroke: var(--colour); stroke-width: 2; stroke-linejoin: round;
  stroke-linecap: round; vector-effect: non-scaling-stroke; }
path.area { fill: var(--colour); fill-opacity: .14; stroke: none; }
.columns rect { fill: transparent; }
.columns line { stroke: var(--quiet); }
.columns line, .columns text { visibility: hidden; pointer-events: none; }
.columns g:hover line, .columns g:hover text { visibility: visible; }
.columns text { fill: var(--text); }
table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums; }
th { color: var(--quiet); font-weight: normal; font-size: 13px; }
th, td { padding: 4px 0 4px 16px; text-align: right; white-space: nowrap; }
tr + tr td { border-top: 1px solid var(--line); }
.word { text-align: left; } .word:first-child { padding-left: 0; }
@media (max-width: 560px) { th, td { padding-left: 10px; } td { font-size: 14px; } }
dl { display: grid; grid-template-columns: max-content 1fr; gap: 4px 16px; margin: 0; }
dd { margin: 0; overflow-wrap: anywhere; }
</style>
)";

/// The series with at most points_max points: rates are means, latencies the longest of each.
std::vector<second_result> thinned(const std::vector<second_result>& series) {
  const auto each = (series.size() + points_max - 1) / points_max;
  if (each <= 1)
    return series;
  std::vector<second_result> out;
  for (std::size_t i = 0; i < series.size(); i += each) {
    const auto n = std::min(each, series.size() - i);
    auto sum = series[i];
    for (std::size_t j = i + 1; j < i + n; ++j) {
      const auto& s = series[j];
      sum.second = s.second;
      sum.per_second += s.per_second;
      sum.errors += s.errors;
      sum.p50_ms = std::max(sum.p50_ms, s.p50_ms);
      sum.p99_ms = std::max(sum.p99_ms, s.p99_ms);
      sum.max_ms = std::max(sum.max_ms, s.max_ms);
      if (sum.server_cpu && s.server_cpu)
        *sum.server_cpu += *s.server_cpu;
      if (s.server_resident_mib)
        sum.server_resident_mib = s.server_resident_mib;
    }
    sum.per_second /= static_cast<double>(n);
    if (sum.server_cpu)
      *sum.server_cpu /= static_cast<double>(n);
    out.push_back(sum);
  }
  return out;
}

/// A chart over time without its lines.
chart over_time(const std::vector<second_result>& series, std::string title) {
  chart c;
  c.title = std::move(title);
  c.x_max = series.back().second;
  c.ticks = time_ticks(c.x_max);
  for (const auto& s : series) {
    c.x.push_back(s.second);
    c.x_names.push_back(grouped(static_cast<std::uint64_t>(std::llround(s.second))) + " s");
  }
  return c;
}

template <class Figure>
chart_line line(const std::vector<second_result>& series, std::string name, std::string colour,
                Figure figure_of) {
  chart_line out{std::move(name), std::move(colour), {}, false};
  for (const auto& s : series)
    out.y.push_back(figure_of(s));
  return out;
}

/// Failures a second. Where there are none for a while there is no line: it would look like one.
std::vector<double> failures(const std::vector<second_result>& series) {
  std::vector<double> out;
  for (std::size_t i = 0; i < series.size(); ++i) {
    const auto length = series[i].second - (i == 0 ? 0 : series[i - 1].second);
    const bool near = series[i].errors > 0 || (i > 0 && series[i - 1].errors > 0) ||
                      (i + 1 < series.size() && series[i + 1].errors > 0);
    out.push_back(near && length > 0 ? static_cast<double>(series[i].errors) / length : gap);
  }
  return out;
}

std::string charts_over_time(const run_result& r) {
  if (r.series.empty())
    return "";
  const auto series = thinned(r.series);
  auto pace = over_time(series, "Operations a second");
  pace.lines = {line(series, "answered", "blue", [](const auto& s) { return s.per_second; })};
  pace.lines[0].filled = true;
  if (r.failures() > 0)
    pace.lines.push_back({"failed", "red", failures(series), true});
  auto latency = over_time(series, "Latency, ms");
  latency.logarithmic = true;
  latency.lines = {line(series, "longest", "grey", [](const auto& s) { return s.max_ms; }),
                   line(series, "p99", "orange", [](const auto& s) { return s.p99_ms; }),
                   line(series, "p50", "blue", [](const auto& s) { return s.p50_ms; })};
  auto out = svg_of(pace) + svg_of(latency);
  if (r.servers.empty())
    return out;
  auto processors = over_time(series, "Processors used by the servers");
  processors.lines = {line(series, "processors", "green",
                           [](const auto& s) { return s.server_cpu.value_or(gap); })};
  processors.lines[0].filled = true;
  auto memory = over_time(series, "Memory of the servers, MiB");
  memory.lines = {line(series, "MiB", "green",
                       [](const auto& s) { return s.server_resident_mib.value_or(gap); })};
  memory.lines[0].filled = true;
  return out + svg_of(processors) + svg_of(memory);
}

/// How long the slowest tenth, hundredth, thousandth took: each has the same width.
std::string distribution(const run_result& r) {
  static constexpr double step = 0.05; // of a tenfold
  const auto tenfolds = [](std::uint64_t n) { return std::log10(static_cast<double>(n)); };
  std::uint64_t most = 0;
  for (const auto& [name, of] : r.operations)
    most = std::max(most, of.latency.count());
  if (most < 10)
    return "";
  chart c;
  c.title = "Latency by percentile, ms";
  c.logarithmic = true;
  c.x_max = std::min(6.0, tenfolds(most));
  const auto percent = [](double x) { return 100 * (1 - std::pow(10, -x)); };
  for (int i = 1; i * step <= c.x_max; ++i) {
    c.x.push_back(i * step);
    const auto digits = std::max<std::size_t>(4, 3 + static_cast<std::size_t>(i * step));
    c.x_names.push_back(std::to_string(percent(i * step)).substr(0, digits) + " %");
  }
  for (const auto& [x, name] : {std::pair(0.30103, "50 %"),
                                {1, "90 %"},
                                {2, "99 %"},
                                {3, "99.9 %"},
                                {4, "99.99 %"},
                                {5, "99.999 %"}})
    if (x < c.x_max - 0.4) // room for its text
      c.ticks.push_back({x, name});
  static constexpr std::array colours = {"blue", "orange", "green", "grey", "red"};
  for (const auto& [name, of] : r.operations) {
    chart_line l{name, colours.at(c.lines.size() % colours.size()), {}, false};
    const auto n = of.latency.count();
    for (const auto x : c.x)
      l.y.push_back(n > 0 && x <= tenfolds(n) ? in_ms(of.latency.percentile(percent(x))) : gap);
    c.lines.push_back(std::move(l));
  }
  return svg_of(c);
}

std::string tiles(const run_result& r) {
  const auto tile = [](const std::string& value, std::string_view name) {
    return "<div><b>" + escaped(value) + "</b><span>" + std::string(name) + "</span></div>";
  };
  const auto latency = r.latency();
  const auto all = r.count() + r.failures();
  const auto ms = [&](double percent) {
    return figure(in_ms(latency.percentile(percent))) + " ms";
  };
  auto out = "<div class=\"tiles\">" +
             tile(figure(static_cast<double>(r.count()) / r.seconds), "operations a second") +
             tile(ms(50), "half of them within") + tile(ms(99), "99 % within") +
             tile(all == 0 ? "none" : share(r.failures(), all), "failed");
  if (const auto cpu = server_cpu_seconds(r); cpu > 0 && all > 0)
    out += tile(figure(cpu * 1e6 / static_cast<double>(all)) + " µs", "of a processor each");
  return out + "</div>\n";
}

std::string html_of(const table& t) {
  const auto row = [&t](const std::vector<std::string>& cells, const std::string& tag) {
    std::string out = "<tr>";
    for (std::size_t i = 0; i < cells.size(); ++i)
      out += "<" + tag + (i < t.words ? " class=\"word\">" : ">") + escaped(cells[i]) + "</" + tag +
             ">";
    return out + "</tr>\n";
  };
  auto out = "<section><table>" + row(t.head, "th");
  for (const auto& cells : t.rows)
    out += row(cells, "td");
  return out + "</table></section>\n";
}

std::string options(const run_result& r) {
  std::string out = "<section><h2>The run</h2><dl>";
  const auto add = [&out](const std::string& name, const std::string& value) {
    out += "<dt>" + escaped(name) + "</dt><dd>" + escaped(value) + "</dd>";
  };
  add("mix", r.mix);
  add("loop", r.loop == loop_kind::open ? "open" : "closed");
  if (r.rate)
    add("rate", figure(*r.rate) + " a second");
  add("hosts", grouped(static_cast<std::uint64_t>(r.hosts)));
  add("began", r.began);
  add("seconds", figure(r.seconds));
  for (const auto& target : r.targets)
    add("target", target);
  for (const auto& [name, value] : r.options)
    add(name, value);
  add("processors", std::to_string(r.client_cores) + " on the machine of custos-load");
  add("custos-load", r.version);
  return out + "</dl></section>\n";
}

} // namespace

std::string html_report(const run_result& r) {
  const auto found = find(r);
  std::string out(head);
  out += "<title>" + escaped(found.headline) + "</title>\n<header><h1>" + escaped(found.headline) +
         "</h1>\n";
  for (const auto& fact : found.facts)
    out += "<p class=\"quiet\">" + escaped(fact) + "</p>\n";
  for (const auto& warning : found.warnings)
    out += "<p class=\"note\">" + escaped(warning) + "</p>\n";
  out += "</header>\n";
  if (r.seconds > 0)
    out += tiles(r) + "<div class=\"grid2\">" + charts_over_time(r) + distribution(r) + "</div>\n";
  for (const auto& t : tables(r))
    out += html_of(t);
  return out + options(r) + "</html>\n";
}

} // namespace custos::load
