#include "runtime/cli/hosts/host_table.hpp"

#include "adapters/text/printable.hpp"
#include "runtime/cli/render.hpp"
#include "runtime/cli/times.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

std::string or_dash(const std::string& text) {
  return text.empty() ? "-" : text;
}

colour colour_of(const std::string& state) {
  if (state == "refused" || state == "failed")
    return colour::red;
  return state == "attested" ? colour::none : colour::yellow;
}

} // namespace

std::string table_of(const std::vector<coordinator::host_state>& hosts, std::int64_t now,
                     const terminal& to) {
  bj::array rows;
  for (const auto& host : hosts) {
    auto why = host.why;
    std::replace(why.begin(), why.end(), '\n', ' '); // a host has one line
    rows.emplace_back(bj::object{{"HOST", text::printable(host.host)},
                                 {"STATE", text::printable(host.state)},
                                 {"SINCE", age_of(host.since, now)},
                                 {"IMAGE", or_dash(text::printable(host.image))},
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
