// custos audit: reads, verifies, archives and exports audit logs, through the API or from files.

#include "actors/audit/archive.hpp"
#include "actors/audit/verification.hpp"
#include "adapters/files/files.hpp"
#include "adapters/text/printable.hpp"
#include "messages/clock.hpp"
#include "runtime/cli/audit/audit_source.hpp"
#include "runtime/cli/commands.hpp"
#include "runtime/program/output.hpp"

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
  CUSTOS_TRY(const auto sources, sources_of(s, a.place));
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
  while (a.follow && std::cout) {
    std::this_thread::sleep_for(follow_interval);
    for (std::size_t i = 0; i < sources.size(); ++i)
      if (auto done = read_new(s, sources[i], at[i], std::string::npos, lines); !done) {
        if (!passes(done.failure()))
          return done;
        s.say(complaint_of(done.failure()));
      }
    print(lines);
  }
  return {};
}

// ---- verify -------------------------------------------------------------------------------------

struct verify_log_arguments {
  std::vector<std::string> files;
  std::string node;
  std::string trust;
  std::string checkpoint;
  std::string save_checkpoint;
};

result<audit::verify_demands> demands_of(const session& s, const verify_log_arguments& a) {
  audit::verify_demands out;
  out.checkpoints = true;
  const auto& trust = a.trust.empty() ? s.options().ca : a.trust;
  if (trust.empty())
    return field_error(errc::invalid_argument, "--trust",
                       "expected the PEM file of the CA that issued the signers' certificates, or "
                       "of the signer's own");
  CUSTOS_TRY(const auto pem, files::read_text_file(trust, files::pem_file_bytes_max));
  auto anchors = crypto::certificates_from_pem(as_bytes(pem));
  if (!anchors)
    return field_error(errc::invalid_argument, trust, anchors.failure().message);
  out.anchors = *std::move(anchors);
  if (a.checkpoint.empty())
    return out;
  CUSTOS_TRY(auto text, files::read_text_file(a.checkpoint, files::pem_file_bytes_max));
  while (text.ends_with('\n') || text.ends_with('\r'))
    text.pop_back();
  auto known = audit::read_checkpoint(text);
  if (known)
    CUSTOS_CHECK(audit::check_signer(*known, out.anchors));
  else
    return field_error(errc::malformed, a.checkpoint, known.failure().message);
  out.known = *std::move(known);
  return out;
}

result<audit::chain_summary> verify_remote(session& s, const std::string& node,
                                           audit::verify_demands demands) {
  CUSTOS_TRY(const auto sources, sources_of(s, {node, "", false}));
  audit::verification check({}, std::move(demands));
  CUSTOS_CHECK(read_all(sources.front(), {}, [&check](const std::string& line) -> result<bool> {
    if (auto done = check.follow(line); !done) {
      auto e = std::move(done).failure();
      e.message = "record " + std::to_string(audit::sequence_of(line)) + ": " + e.message;
      return e;
    }
    return true;
  }));
  return check.end();
}

result<audit::chain_summary> verified(session& s, const verify_log_arguments& a) {
  CUSTOS_TRY(auto demands, demands_of(s, a));
  if (a.files.empty())
    return verify_remote(s, a.node, std::move(demands));
  const std::vector<std::filesystem::path> parts(a.files.begin(), a.files.end());
  return audit::verify_log(parts, std::move(demands));
}

result<bj::object> verify_log(session& s, const verify_log_arguments& a) {
  CUSTOS_TRY(const auto found, verified(s, a));
  const auto& newest = *found.newest;
  if (!a.save_checkpoint.empty())
    CUSTOS_CHECK(files::write_file(a.save_checkpoint, as_bytes(newest.jws + "\n"), 0644));
  return bj::object{{"records", found.lines},
                    {"first", found.before.sequence + 1},
                    {"last", found.last.sequence},
                    {"hash", crypto::hex(found.last.hash)},
                    {"checkpoints", found.checkpoints},
                    {"signed_by", newest.signer()},
                    {"signed_at", timestamp(newest.time)},
                    {"not_signed_yet", found.last.sequence - newest.head.sequence - 1}};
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

/// RFC 4180. What a spreadsheet would take for a formula gets an apostrophe in front.
std::string cell(std::string_view value) {
  auto text = text::printable(value);
  const auto first = text.find_first_not_of(' ');
  if (first != std::string::npos &&
      std::string_view("=+-@").find(text[first]) != std::string_view::npos)
    text.insert(text.begin(), '\'');
  std::string out = "\"";
  for (const char c : text)
    out.append(c == '"' ? 2 : 1, c);
  return out + '"';
}

result<std::string> row_of(const std::string& line) {
  CUSTOS_TRY(const auto logged, audit::record_of(line));
  CUSTOS_TRY(const auto link, audit::read_line(line));
  const auto& r = logged.record;
  auto out = std::to_string(logged.sequence) + "," + text::printable(logged.time);
  for (const auto* text : {&r.actor, &r.remote, &r.action, &r.object, &r.outcome, &r.detail})
    out += "," + cell(*text);
  return out + "," + crypto::hex(link.previous) + "," + crypto::hex(link.head.hash);
}

/// A chain without gaps; as JSON up to the checkpoint that signs for the last record asked for.
result<void> export_records(session& s, const export_records_arguments& a) {
  const bool csv = a.format == "csv";
  std::map<std::string, std::string, std::less<>> given;
  if (!a.since.empty())
    given["since"] = a.since;
  if (!a.until.empty())
    given["until"] = a.until;
  CUSTOS_TRY(auto query, audit::query_of(given));
  const auto until = std::exchange(query.until, "");
  CUSTOS_TRY(const auto sources, sources_of(s, a.place));
  if (csv)
    runtime::print_unfiltered(
        "sequence,time,actor,remote,action,object,outcome,detail,previous,hash\r\n");
  std::uint64_t written = 0;
  bool is_signed = false;
  const auto write = [&](const std::string& line) -> result<bool> {
    CUSTOS_TRY(const auto logged, audit::record_of(line));
    const bool asked_for = until.empty() || logged.time < until;
    if (!asked_for && (csv || is_signed || written == 0))
      return false;
    if (csv) {
      CUSTOS_TRY(const auto row, row_of(line));
      runtime::print_unfiltered(row + "\r\n");
    } else {
      runtime::print_exact_document(line + "\n");
    }
    is_signed = logged.record.action == audit::checkpoint_action;
    ++written;
    return std::cout.good();
  };
  // From the first one on everything belongs to it, even if the clock was set back.
  auto first = query;
  first.limit = 1;
  std::uint64_t before = 0;
  for (bool more = true; more;) {
    CUSTOS_TRY(const auto page, sources.front().read(first));
    more = page.lines.empty() && page.more;
    first.after = page.next;
    before = page.lines.empty() ? page.next : page.next - 1;
  }
  query.since.clear();
  query.after = before;
  CUSTOS_CHECK(read_all(sources.front(), query, write));
  if (!csv && written != 0 && !is_signed)
    s.say("The last records are not signed yet: export again after the next checkpoint.");
  s.say(std::to_string(written) + " records");
  return {};
}

void add_filter(CLI::App* c, tail_arguments& a, const std::string& name, const std::string& what) {
  c->add_option_function<std::string>(
      "--" + name, [&a, name](const std::string& value) { a.filter[name] = value; }, what);
}

void add_tail(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(group, "tail", "Show the newest records", show_newest);
  add_place_options(c, a.place);
  c->add_flag("--all-nodes", a.place.all_nodes,
              "The logs of all nodes of the trust authority cluster, merged by time");
  c->add_flag("--follow,-f", a.follow, "Keep running and show new records");
  add_number(c, "--lines,-n", a.lines, 1, 100000, "Number of records from each log");
  add_filter(c, a, "actor", "Only records of this caller; a final * matches any ending");
  add_filter(c, a, "action", "Only records of this action, such as config.put or 'key.*'");
  add_filter(c, a, "outcome", "Only records with this outcome: ok, or the name of an error");
  add_filter(c, a, "since", "Only records from this time on: 2026-01-31, or 2026-01-31T12:00:00Z");
}

void add_log_verification(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(group, "verify",
                                       "Check that a log is complete and signed; if not, show the "
                                       "first break and end with exit code 65",
                                       verify_log);
  auto* const files = add_file(c, "files", a.files,
                               "Directories and files of one log, such as its archive and its "
                               "current directory; default: read the log through the API");
  c->add_option("--node", a.node,
                "Node whose log is checked, https://host:port; default: the coordinator's log")
      ->excludes(files);
  add_file(
      c, "--trust", a.trust,
      "PEM file: issuer of the signer's certificate, or that certificate itself; default: --ca");
  add_file(c, "--checkpoint", a.checkpoint,
           "File with an earlier checkpoint, which the log must contain");
  add_file(c, "--save-checkpoint", a.save_checkpoint,
           "File for the newest checkpoint, to be used with --checkpoint next time");
}

} // namespace

void add_audit_commands(command_set& commands) {
  auto* const group = commands.group("audit", "Audit logs of the coordinator and the nodes");
  add_tail(commands, group);
  add_log_verification(commands, group);

  const auto [archive, f] = commands.command(
      group, "archive", "Move full files of a log to another directory; the server may be running",
      archive_files);
  add_folder(archive, "log", f.log, "Directory of the log")->required();
  add_folder(archive, "--to", f.to, "Directory for the archive of this log")->required();
  add_number(archive, "--keep", f.keep, 1, 1000000,
             "Number of full files to keep in the log, the newest ones");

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
