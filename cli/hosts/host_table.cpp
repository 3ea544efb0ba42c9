#include "cli/hosts/host_table.hpp"

#include "actors/coordinator/hosts/boot_words.hpp"
#include "adapters/text/natural_order.hpp"
#include "adapters/text/printable.hpp"
#include "cli/times.hpp"
#include "messages/protocol/attestation/change_words.hpp"
#include "runtime/usage/refusal_text.hpp"

#include <algorithm>
#include <array>
#include <numeric>

namespace custos::cli {

namespace {

constexpr std::size_t shown_kernel_bytes_max = 40;
constexpr std::size_t column_gap = 2;

std::string or_dash(const std::string& text) {
  return text.empty() ? "-" : text;
}

colour colour_of(const std::string& state) {
  if (state == "refused" || state == "failed")
    return colour::red;
  return state == "attested" ? colour::none : colour::yellow;
}

std::string image_cell(const coordinator::host_state& host, const terminal& to) {
  if (!to.is_attached || host.image.empty())
    return or_dash(text::printable(host.image));
  const bool is_own = host.running && host.running->is_own;
  return text::printable(image_for_people(host.image)) + (is_own ? " + own boot" : "");
}

std::string why_cell(const coordinator::host_state& host, const terminal& to) {
  auto why = to.is_attached
                 ? runtime::usage::without_change_digest(runtime::usage::plain_refusal(host.why))
                 : host.why;
  std::ranges::replace(why, '\n', ' ');
  if (host.running && host.running->arguments)
    why.append(why.empty() ? "" : "; ")
        .append("runs with its own ")
        .append(attestation::phrase_of(*host.running->arguments))
        .append(host.running->claims_arguments ? " (claimed)" : "");
  if (host.running && host.running->image_covers)
    why.append(why.empty() ? "" : "; ")
        .append(host.running->is_own ? "its approval " : "its image ")
        .append(protocol::gap_in_words(*host.running->image_covers));
  return text::printable(why);
}

/// These are the columns before WHY.
enum host_column : std::uint8_t {
  name_column,
  state_column,
  since_column,
  image_column,
  kernel_column
};
constexpr std::size_t host_columns = 5;
using column_widths = std::array<std::size_t, host_columns>;

struct host_line {
  std::array<std::string, host_columns> cells;
  std::string why;
  colour shade = colour::none;
};

/// Returns the width of each column with its gap, or 0 for one that is left out.
column_widths widths_of(const std::vector<host_line>& lines, const terminal& to) {
  column_widths out{};
  for (const auto& line : lines)
    for (std::size_t i = 0; i < host_columns; ++i)
      out[i] = std::max(out[i], line.cells[i].size() + column_gap);
  if (std::all_of(lines.begin() + 1, lines.end(),
                  [](const host_line& line) { return line.cells[kernel_column] == "-"; }))
    out[kernel_column] = 0;
  for (const auto least_useful : {since_column, image_column})
    if (to.is_attached && to.columns != 0 &&
        std::accumulate(out.begin(), out.end(), std::size_t{0}) > to.columns + column_gap)
      out[least_useful] = 0;
  return out;
}

/// Appends a text as indented lines, of which the last is cut if there would be too many.
void append_wrapped(std::string& out, std::string_view rest, colour shade, const terminal& to) {
  constexpr std::size_t lines_max = 3;
  constexpr std::size_t indent = 2;
  for (std::size_t count = 1; !rest.empty(); ++count) {
    const bool is_last = count == lines_max || indent + rest.size() <= to.columns;
    const auto end = is_last ? std::string_view::npos : rest.rfind(' ', to.columns - indent);
    out += fitted(std::string(indent, ' ').append(rest.substr(0, end)), to, shade) + "\n";
    rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 1);
  }
}

void append_host_line(std::string& out, const host_line& line, const column_widths& widths,
                      const terminal& to, bool is_heading_line) {
  std::string shown;
  for (std::size_t i = 0; i < host_columns; ++i)
    if (widths[i] != 0)
      shown.append(line.cells[i]).append(widths[i] - line.cells[i].size(), ' ');
  const bool moves_reason =
      to.is_attached && to.columns > column_gap && shown.size() + line.why.size() > to.columns;
  if (!moves_reason)
    shown += line.why;
  shown.erase(shown.find_last_not_of(' ') + 1);
  out.append(fitted(shown, to, line.shade)).append("\n");
  if (moves_reason && !is_heading_line)
    append_wrapped(out, line.why, line.shade, to);
}

/// Returns the hosts with each run of equal states and reasons in the natural order of their names.
std::vector<coordinator::host_state> in_natural_order(std::vector<coordinator::host_state> hosts) {
  for (auto first = hosts.begin(); first != hosts.end();) {
    const auto end = std::find_if(first, hosts.end(), [first](const auto& host) {
      return host.state != first->state || host.why != first->why;
    });
    std::ranges::sort(first, end, text::natural_less, &coordinator::host_state::host);
    first = end;
  }
  return hosts;
}

} // namespace

std::string kernel_cell(const boot_fact* kernel) {
  if (kernel == nullptr)
    return "-";
  return text::printable(coordinator::name_of_fact(*kernel), shown_kernel_bytes_max) +
         (coordinator::is_claimed(*kernel) ? "*" : "");
}

std::string image_for_people(std::string image) {
  if (const auto blank = image.find(' '); blank != std::string::npos)
    if (const auto suffix = "-" + image.substr(blank + 1); image.substr(0, blank).ends_with(suffix))
      image.erase(blank - suffix.size(), suffix.size());
  return image;
}

std::string table_of(const std::vector<coordinator::host_state>& listed, std::int64_t now,
                     const terminal& to) {
  const auto sorted =
      to.is_attached ? in_natural_order(listed) : std::vector<coordinator::host_state>();
  std::vector<host_line> lines{{{"HOST", "STATE", "SINCE", "IMAGE", "KERNEL"}, "WHY"}};
  lines.reserve(listed.size() + 1);
  for (const auto& host : to.is_attached ? sorted : listed)
    lines.push_back(
        {{text::printable(host.host), text::printable(host.state), age_of(host.since, now),
          image_cell(host, to), kernel_cell(coordinator::summary_fact(host.running, "kernel"))},
         why_cell(host, to),
         colour_of(host.state)});
  const auto widths = widths_of(lines, to);
  std::string out;
  for (const auto& line : lines)
    append_host_line(out, line, widths, to, &line == &lines.front());
  return out;
}

} // namespace custos::cli
