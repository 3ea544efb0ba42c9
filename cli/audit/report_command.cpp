// custos report: writes the coordinator's report for auditors.

#include "cli/audit/report_command.hpp"

#include "actors/coordinator/report/report_formats.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/json/member.hpp"
#include "adapters/process/output.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/audit/audit_source.hpp"
#include "cli/warn.hpp"

#include <unistd.h>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t report_bytes_max = 1U << 30U;

struct report_arguments {
  std::string since, until, format, out;
};

std::string report_format_of(const session& s, const report_arguments& a) {
  if (!a.format.empty())
    return a.format;
  for (std::string format : {"html", "csv", "json"})
    if (text::lower_case(a.out).ends_with("." + format))
      return format;
  return s.options().output == "json" ? "json" : "html";
}

/// Fails with the exit code that `custos audit verify` would have.
result<void> judge_report(const bj::object& report) {
  const auto has = [&report](const char* table, const char* column, const char* value) {
    return std::ranges::any_of(json::array_of(report, table), [&](const bj::value& row) {
      return json::text_of(json::object_in(row), column) == value;
    });
  };
  if (has("logs", "result", "FAILED") || has("gaps", "kind", "broken"))
    return make_error(errc::corrupted, "the report was written, but a log failed its verification");
  if (!json::is_true(report, "complete"))
    return make_error(errc::unavailable, "the report was written, but it is incomplete");
  return {};
}

result<void> write_report(session& s, const report_arguments& a) {
  const auto now = runtime::system_clock_source()();
  CUSTOS_TRY(const auto since, record_time_of("--since", a.since, now));
  CUSTOS_TRY(const auto until, record_time_of("--until", a.until, now));
  const auto path = "/api/custos/v1/report?since=" + segment(since) + "&until=" + segment(until);
  CUSTOS_TRY(const auto answer, s.download("", path, nullptr, report_bytes_max, false));
  const auto report = json::parsed_object(answer, report_bytes_max);
  if (!report)
    return make_error(errc::malformed, "unexpected response: expected a report");
  const auto format = report_format_of(s, a);
  const auto document = format == "html"  ? coordinator::report_html(*report)
                        : format == "csv" ? coordinator::report_csv(*report)
                                          : text::printable_document(answer) + "\n";
  auto file = a.out;
  if (text::lower_case(file).ends_with(".pdf"))
    warn(file + " gets " + format + ". For a PDF, print an HTML report from a browser.");
  if (file.empty() && format == "html" && ::isatty(STDOUT_FILENO) == 1) {
    auto made = timestamp(now);
    std::erase(made, ':');
    file = "custos-report-" + made + ".html";
  }
  if (file.empty()) {
    runtime::print_unfiltered(document);
  } else {
    CUSTOS_CHECK(files::write_output(file, as_bytes(document), 0600));
    const auto rows = [&report](const char* table) {
      return std::string(table) + ": " + std::to_string(json::array_of(*report, table).size());
    };
    s.say("Wrote " + file + " (" + rows("hosts") + ", " + rows("keys") + ", " + rows("changes") +
          ")." + (json::is_true(*report, "logs_verified") ? " The audit logs are verified." : ""));
  }
  for (const auto& note : json::texts_of(*report, "notes"))
    warn(note);
  return judge_report(*report);
}

} // namespace

void add_report_command(command_set& commands) {
  const auto [c, a] = commands.command(
      commands.root(), "report",
      "Write a report for auditors: hosts, encrypted volumes, who opened which key, all changes, "
      "and the verification of the audit logs",
      write_report);
  c->add_option("--since", a.since,
                "Start of the period: yesterday, 30 days or 2026-01-01; default: the first record");
  c->add_option("--until", a.until, "End of the period, which is not included; default: now");
  c->add_option("--format", a.format, "Default: the extension of --out, or else html")
      ->check(CLI::IsMember({"html", "csv", "json"}));
  add_file(c, "-o,--out", a.out,
           "File for the report; default: standard output, or custos-report-TIME.html for HTML on "
           "a terminal");
}

} // namespace custos::cli
