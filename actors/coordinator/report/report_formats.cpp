#include "actors/coordinator/report/report_formats.hpp"

#include "actors/audit/site/csv_cell.hpp"
#include "adapters/json/member.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::string_view report_style = R"(
body { font: 14px/1.45 system-ui, sans-serif; color: #1a1a1a; background: #fff; margin: 2rem; }
h1 { font-size: 1.6rem; } h2 { font-size: 1.15rem; margin-top: 2rem; break-after: avoid; }
dl { display: grid; grid-template-columns: max-content auto; gap: .2rem 1.5rem; }
dt { color: #555; } dd { margin: 0; }
table { border-collapse: collapse; width: 100%; }
th, td { text-align: left; vertical-align: top; padding: .25rem .8rem .25rem 0; }
th { border-bottom: 2px solid #555; }
td { border-bottom: 1px solid #ddd; overflow-wrap: anywhere; min-width: 5em; }
td.short { white-space: nowrap; min-width: 0; } tr { break-inside: avoid; }
.problem { border-left: 4px solid #b3261e; padding: .4rem 1rem; font-weight: 600; }
@page { size: landscape; margin: 12mm; }
@media print { body { font-size: 8pt; margin: 0; } }
)";

/// A cell up to this length, such as a time, is not broken into lines.
constexpr std::size_t unbroken_cell_bytes_max = 20;

std::string report_cell(const bj::value& value) {
  if (value.is_null())
    return "";
  return value.is_string() ? std::string(value.get_string()) : bj::serialize(value);
}

std::string html_escaped(std::string_view value) {
  std::string out;
  for (const char c : text::printable(value)) {
    if (std::string_view("<>&\"'").find(c) == std::string_view::npos)
      out += c;
    else
      out.append("&#").append(std::to_string(static_cast<int>(c))).append(";");
  }
  return out;
}

void add_element(std::string& out, std::string_view tag, std::string_view content,
                 std::string_view attributes = "") {
  out.append("<").append(tag).append(attributes).append(">").append(html_escaped(content));
  out.append("</").append(tag).append(">");
}

std::vector<std::pair<std::string, std::string>> report_summary(const bj::object& report) {
  const auto since = json::text_of(report, "since");
  const auto until = json::text_of(report, "until");
  return {{"Made", json::text_of(report, "made")},
          {"Made by", json::text_of(report, "made_by")},
          {"Records from", since.empty() ? "the beginning of the logs" : since},
          {"Records until", until.empty() ? json::text_of(report, "made") : until},
          {"Logs verified", json::is_true(report, "logs_verified") ? "yes" : "NO"},
          {"Complete", json::is_true(report, "complete") ? "yes" : "NO"}};
}

void add_html_list(std::string& out, const char* title, const std::vector<std::string>& items) {
  if (items.empty())
    return;
  add_element(out, "h2", title);
  out += "\n<ul>\n";
  for (const auto& item : items)
    add_element(out, "li", item);
  out += "</ul>\n";
}

void add_html_table(std::string& out, const bj::object& table, const bj::array& rows) {
  add_element(out, "h2", json::text_of(table, "title") + " (" + std::to_string(rows.size()) + ")");
  if (rows.empty()) {
    out += "\n<p>None.</p>\n";
    return;
  }
  out += "\n<table>\n<thead><tr>";
  std::vector<std::string> names;
  for (const auto& column : json::array_of(table, "columns")) {
    add_element(out, "th", json::text_of(json::object_in(column), "title"), R"( scope="col")");
    names.push_back(json::text_of(json::object_in(column), "name"));
  }
  out += "</tr></thead>\n<tbody>\n";
  for (const auto& row : rows) {
    out += "<tr>";
    for (const auto& name : names) {
      const auto cell = report_cell(json::value_of(json::object_in(row), name));
      add_element(out, "td", cell, cell.size() <= unbroken_cell_bytes_max ? " class=short" : "");
    }
    out += "</tr>\n";
  }
  out += "</tbody>\n</table>\n";
}

void add_csv_row(std::string& out, std::string_view table, const std::vector<std::string>& cells) {
  out += audit::csv_cell(table);
  for (const auto& cell : cells)
    out.append(",").append(audit::csv_cell(cell));
  out += "\r\n";
}

void add_csv_table(std::string& out, const bj::object& table, const bj::array& rows) {
  const auto table_name = json::text_of(table, "name");
  std::vector<std::string> names;
  for (const auto& column : json::array_of(table, "columns"))
    names.push_back(json::text_of(json::object_in(column), "name"));
  out += "\r\n";
  add_csv_row(out, "table", names);
  for (const auto& row : rows) {
    auto cells = names;
    for (auto& cell : cells)
      cell = report_cell(json::value_of(json::object_in(row), cell));
    add_csv_row(out, table_name, cells);
  }
}

} // namespace

std::string report_html(const bj::object& report) {
  std::string out = "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n";
  out.append(R"(<meta http-equiv="Content-Security-Policy" content=")");
  out.append(report_content_policy).append("\">\n");
  out += "<meta name=\"viewport\" content=\"width=device-width\">\n";
  add_element(out, "title", "Custos audit report, " + json::text_of(report, "made"));
  out.append("\n<style>").append(report_style).append("</style>\n</head>\n<body>\n<main>\n");
  out += "<h1>Custos audit report</h1>\n";
  if (!json::is_true(report, "complete") || !json::is_true(report, "logs_verified"))
    out += "<p class=problem>This report is incomplete, or a log was not verified. The notes below "
           "give the reasons.</p>\n";
  out += "<dl>\n";
  for (const auto& [label, value] : report_summary(report)) {
    add_element(out, "dt", label);
    add_element(out, "dd", value);
  }
  out += "</dl>\n";
  add_html_list(out, "Notes", json::texts_of(report, "notes"));
  for (const auto& one : json::array_of(report, "tables")) {
    const auto& table = json::object_in(one);
    add_html_table(out, table, json::array_of(report, json::text_of(table, "name")));
  }
  add_html_list(out, "Limits of this report", json::texts_of(report, "limits"));
  out += "</main>\n</body>\n</html>\n";
  return out;
}

std::string report_csv(const bj::object& report) {
  std::string out;
  add_csv_row(out, "table", {"name", "value"});
  for (const auto& [label, value] : report_summary(report))
    add_csv_row(out, "summary", {label, value});
  for (const auto& note : json::texts_of(report, "notes"))
    add_csv_row(out, "summary", {"Note", note});
  for (const auto& limit : json::texts_of(report, "limits"))
    add_csv_row(out, "summary", {"Limit", limit});
  for (const auto& one : json::array_of(report, "tables")) {
    const auto& table = json::object_in(one);
    add_csv_table(out, table, json::array_of(report, json::text_of(table, "name")));
  }
  return out;
}

} // namespace custos::coordinator
