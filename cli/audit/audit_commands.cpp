// custos audit: reads, archives and exports audit logs, through the API or from files.

#include "actors/audit/archive.hpp"
#include "actors/audit/site/csv_cell.hpp"
#include "actors/audit/site_export.hpp"
#include "adapters/process/output.hpp"
#include "adapters/text/printable.hpp"
#include "cli/audit/audit_source.hpp"
#include "cli/audit/audit_verify_command.hpp"
#include "cli/audit/report_command.hpp"
#include "cli/commands.hpp"
#include "cli/warn.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <chrono>
#include <deque>
#include <filesystem>
#include <iostream>
#include <thread>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::chrono::seconds follow_interval{1};
constexpr std::size_t shown_bytes_max = 512;

// ---- tail ---------------------------------------------------------------------------------------

struct tail_arguments {
  audit_place place;
  std::map<std::string, std::string, std::less<>> filter;
  std::size_t lines = 20;
  bool follow = false;
};

struct tailed_line {
  std::string time, node, text;
};

std::string tail_field(const std::string& value) {
  return value.empty() ? "-" : text::printable(value, shown_bytes_max);
}

result<tailed_line> tailed(const session& s, const std::string& node, const std::string& line) {
  CUSTOS_TRY(const auto logged, audit::record_of(line));
  if (s.options().output == "json")
    return tailed_line{logged.time, node, line};
  const auto& r = logged.record;
  std::string text = tail_field(logged.time);
  for (const auto* part : {&node, &r.actor, &r.remote, &r.action, &r.object, &r.outcome})
    if (part != &node || !node.empty())
      text += "  " + tail_field(*part);
  // A signature says nothing to people.
  if (r.action != audit::checkpoint_action && !r.detail.empty())
    text += "  " + tail_field(r.detail);
  return tailed_line{logged.time, node, std::move(text)};
}

void print(std::vector<tailed_line>& lines) {
  std::stable_sort(lines.begin(), lines.end(),
                   [](const auto& a, const auto& b) { return a.time < b.time; });
  for (const auto& line : lines)
    runtime::print_exact_document(line.text + "\n");
  std::cout.flush();
  lines.clear();
}

/// What has come since, into `out`; `query` goes on behind it.
result<void> read_new(const session& s, const audit_source& from, audit::record_query& query,
                      std::size_t lines_max, std::vector<tailed_line>& out) {
  std::deque<tailed_line> newest;
  query.limit = audit::page_records_max;
  for (bool more = true; more;) {
    CUSTOS_TRY(const auto page, from.read(query));
    for (const auto& line : page.lines) {
      CUSTOS_TRY(auto one, tailed(s, from.name, line));
      newest.push_back(std::move(one));
      if (newest.size() > lines_max)
        newest.pop_front();
    }
    more = page.more && page.next > query.after;
    query.after = page.next;
  }
  std::move(newest.begin(), newest.end(), std::back_inserter(out));
  return {};
}

result<void> show_newest(session& s, const tail_arguments& a) {
  CUSTOS_TRY(const auto query, audit::query_of(a.filter));
  CUSTOS_TRY(const auto found, sources_of(s, a.place));
  const auto& sources = found.all;
  std::vector<audit::record_query> at(sources.size(), query);
  std::vector<tailed_line> lines;
  for (std::size_t i = 0; i < sources.size(); ++i) {
    if (a.filter.empty()) { // else there is no telling how far back the last ones are
      auto end = query;
      end.limit = 1;
      CUSTOS_TRY(const auto page, sources[i].read(end));
      at[i].after = page.last > a.lines ? page.last - a.lines : 0;
    }
    CUSTOS_CHECK(read_new(s, sources[i], at[i], a.lines, lines));
  }
  print(lines);
  found.print_gaps(false);
  if (!a.follow)
    return found.check_complete();
  // The copies of a silent server go on when it is back.
  CUSTOS_CHECK(found.check_reachable());
  while (std::cout) {
    std::this_thread::sleep_for(follow_interval);
    for (std::size_t i = 0; i < sources.size(); ++i)
      if (auto done = read_new(s, sources[i], at[i], std::string::npos, lines); !done) {
        if (!passes(done.failure()))
          return done;
        warn(done.failure().message);
      }
    print(lines);
  }
  return {};
}

// ---- archive ------------------------------------------------------------------------------------

struct archive_arguments {
  std::string log;
  std::string to;
  std::size_t keep = 1;
};

result<bj::object> archive_files(session& s, const archive_arguments& a) {
  CUSTOS_TRY(const auto moved, audit::archive_log(a.log, a.to, a.keep));
  if (moved.files == 0)
    s.say("There is nothing to archive yet: the newest full file stays with the log.");
  return bj::object{{"files", moved.files}, {"last", moved.last}};
}

// ---- export -------------------------------------------------------------------------------------

struct export_records_arguments {
  audit_place place;
  std::string since, until;
  std::string format = "jsonl";
};

result<std::string> row_of(const std::string& line) {
  CUSTOS_TRY(const auto logged, audit::record_of(line));
  CUSTOS_TRY(const auto link, audit::read_line(line));
  const auto& r = logged.record;
  auto out = std::to_string(logged.sequence) + "," + text::printable(logged.time);
  for (const auto* text : {&r.actor, &r.remote, &r.action, &r.object, &r.outcome, &r.detail})
    out += "," + audit::csv_cell(*text);
  return out + "," + crypto::hex(link.previous) + "," + crypto::hex(link.head.hash);
}

/// Returns the number of the record before the first one that matches the query.
result<std::uint64_t> record_before(const audit_source& from, audit::record_query query) {
  query.limit = 1;
  while (true) {
    CUSTOS_TRY(const auto page, from.read(query));
    if (!page.lines.empty())
      return audit::sequence_of(page.lines.front()) - 1;
    if (!page.more || page.next <= query.after)
      return page.next;
    query.after = page.next;
  }
}

/// Writes a piece of one chain without gaps, and returns the number of records. As JSON, it extends
/// to the checkpoint that signs the last record of the period.
result<std::uint64_t> export_chain(const audit_source& from, audit::record_query query, bool csv) {
  const auto until = std::exchange(query.until, "");
  const bool is_named = !from.name.empty();
  std::uint64_t written = 0;
  bool is_signed = false;
  const auto write = [&](const std::string& line) -> result<bool> {
    CUSTOS_TRY(const auto logged, audit::record_of(line));
    const bool asked_for = until.empty() || logged.time < until;
    if (!asked_for && (csv || is_signed || written == 0))
      return false;
    if (csv) {
      CUSTOS_TRY(const auto row, row_of(line));
      runtime::print_unfiltered((is_named ? audit::csv_cell(from.name) + "," : "") + row + "\r\n");
    } else {
      if (is_named && written == 0)
        runtime::print_exact_document(audit::export_heading(from.name));
      runtime::print_exact_document(line + "\n");
    }
    is_signed = logged.record.action == audit::checkpoint_action;
    ++written;
    return std::cout.good();
  };
  // From the first one on everything belongs to it, even if the clock was set back.
  CUSTOS_TRY(query.after, record_before(from, query));
  query.since.clear();
  CUSTOS_CHECK(read_all(from, query, write));
  if (!csv && written != 0 && !is_signed && from.has_original)
    warn("The last records" + (is_named ? " of " + from.name : "") +
         " are not signed yet: export again after the next checkpoint.");
  return written;
}

result<void> export_records(session& s, const export_records_arguments& a) {
  const bool csv = a.format == "csv";
  std::map<std::string, std::string, std::less<>> given;
  if (!a.since.empty())
    given["since"] = a.since;
  if (!a.until.empty())
    given["until"] = a.until;
  CUSTOS_TRY(const auto query, audit::query_of(given));
  const auto place = with_default(a.place);
  CUSTOS_TRY(const auto sources, sources_of(s, place));
  if (csv)
    runtime::print_unfiltered(
        std::string(place.uses_copies() ? "log," : "") +
        "sequence,time,actor,remote,action,object,outcome,detail,previous,hash\r\n");
  std::uint64_t written = 0;
  for (const auto& source : sources.all) {
    CUSTOS_TRY(const auto count, export_chain(source, query, csv));
    written += count;
  }
  sources.print_gaps(true);
  s.say(std::to_string(written) + " records");
  return sources.check_complete();
}

void add_filter(CLI::App* c, tail_arguments& a, const std::string& name, const std::string& what) {
  c->add_option_function<std::string>(
      "--" + name, [&a, name](const std::string& value) { a.filter[name] = value; }, what);
}

void add_tail(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(group, "tail", "Show the newest records", show_newest);
  add_place_options(c, a.place);
  c->add_flag("--all-nodes", a.place.all_nodes,
              "The logs of all nodes of the trust authority cluster, merged by time")
      ->excludes("--site", "--log", "--node", "--directory");
  c->add_flag("--follow,-f", a.follow, "Keep running and show new records");
  add_number(c, "--lines,-n", a.lines, 1, 100000, "Number of records from each log");
  add_filter(c, a, "actor", "Only records of this caller; a trailing * matches any suffix");
  add_filter(c, a, "action", "Only records of this action, such as config.put or 'key.*'");
  add_filter(c, a, "outcome", "Only records with this outcome: ok, or the name of an error");
  add_filter(c, a, "since", "Only records from this time on: 2026-01-31, or 2026-01-31T12:00:00Z");
}

} // namespace

void add_audit_commands(command_set& commands) {
  add_report_command(commands);
  auto* const group = commands.group("audit", "Audit logs of the coordinator and the nodes");
  add_tail(commands, group);
  add_audit_verify_command(commands, group);

  const auto [archive, f] = commands.command(
      group, "archive", "Move full files of a log to another directory; the server may be running",
      archive_files);
  add_folder(archive, "log", f.log, "Directory of the log")->required();
  add_folder(archive, "--to", f.to, "Directory for the archive of this log")->required();
  add_number(archive, "--keep", f.keep, 1, 1000000,
             "Number of recent full files to keep in the log");

  const auto [out, e] = commands.command(
      group, "export", "Write the records of a period to standard output", export_records);
  add_place_options(out, e.place);
  out->add_option("--since", e.since, "Start of the period: 2026-01-31, or 2026-01-31T12:00:00Z");
  out->add_option("--until", e.until, "End of the period, not included");
  add_choice(out, "--format", e.format, {"jsonl", "csv"},
             "jsonl: the records as they were written, up to the next checkpoint, for `custos "
             "audit verify`");
}

} // namespace custos::cli
