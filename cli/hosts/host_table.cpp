#include "cli/hosts/host_table.hpp"

#include "adapters/text/natural_order.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/render.hpp"
#include "cli/times.hpp"
#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "runtime/usage/refusal_text.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <map>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t shown_change_bytes_max = 32;

std::string or_dash(const std::string& text) {
  return text.empty() ? "-" : text;
}

colour colour_of(const std::string& state) {
  if (state == "refused" || state == "failed")
    return colour::red;
  return state == "attested" ? colour::none : colour::yellow;
}

/// Returns the first phrase of the host's change. For a new kernel it gives only the new version.
std::string first_change_of(const coordinator::host_state& host) {
  const auto& parts = host.change_facts.parts;
  if (!parts.empty() && attestation::is_change_of(parts.front(), attestation::boot_part::kernel) &&
      !parts.front().after.empty())
    return "kernel " + parts.front().after;
  const auto description = attestation::split_change(host.change).description;
  return std::string(description.substr(0, description.find_first_of(",;")));
}

/// Returns the image as people name it, with the first part of a change that is accepted for this
/// host alone: "web 12.8 + kernel 6.1.0-3". Later versions are stored as "web-12.9".
std::string image_for_people(const coordinator::host_state& host) {
  auto out = host.image;
  if (const auto blank = out.find(' '); blank != std::string::npos)
    if (const auto suffix = "-" + out.substr(blank + 1); out.substr(0, blank).ends_with(suffix))
      out.erase(blank - suffix.size(), suffix.size());
  if (out.empty() || host.change.empty())
    return out;
  const auto& parts = host.change_facts.parts;
  const bool adds_arguments =
      !parts.empty() && std::any_of(parts.begin() + 1, parts.end(), [](const changed_part& one) {
        return attestation::is_change_of(one, attestation::boot_part::command_line) &&
               !one.after.empty();
      });
  return out + " + " + text::printable(first_change_of(host), shown_change_bytes_max) +
         (adds_arguments ? " + arguments" : "");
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

std::string table_of(const std::vector<coordinator::host_state>& listed, std::int64_t now,
                     const terminal& to) {
  const auto hosts = to.is_attached ? in_natural_order(listed) : listed;
  bj::array rows;
  for (const auto& host : hosts) {
    auto why = to.is_attached ? runtime::usage::plain_refusal(host.why) : host.why;
    std::replace(why.begin(), why.end(), '\n', ' '); // a host has one line
    rows.emplace_back(bj::object{
        {"HOST", text::printable(host.host)},
        {"STATE", text::printable(host.state)},
        {"SINCE", age_of(host.since, now)},
        {"IMAGE", or_dash(text::printable(to.is_attached ? image_for_people(host) : host.image))},
        {"WHY", why}});
  }
  const auto plain = as_text_block(rows);
  std::string out;
  std::size_t line = 0; // the heading
  for (std::size_t at = 0; at < plain.size(); ++line) {
    const auto end = plain.find('\n', at);
    out += fitted(std::string_view(plain).substr(at, end - at), to,
                  line == 0 ? colour::none : colour_of(hosts.at(line - 1).state)) +
           "\n";
    at = end + 1;
  }
  return out;
}

} // namespace custos::cli
