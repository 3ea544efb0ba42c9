#include "cli/audit/change_lines.hpp"

#include "actors/audit/changes/reversal.hpp"
#include "actors/audit/changes/sentences.hpp"
#include "adapters/text/printable.hpp"
#include "cli/since.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <iterator>
#include <map>
#include <set>
#include <string_view>
#include <utility>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t printable_bytes_max = 256;

std::string printable_text(std::string_view value) {
  return text::printable(value, printable_bytes_max);
}

/// "provider disk", "user.add bob"
std::string subject_of(const logged_change& c) {
  if (c.is_configuration())
    return audit::spoken_object(c.object);
  return printable_text(c.action.substr(c.action.find(':') + 1) + (c.object.empty() ? "" : " ") +
                        c.object);
}

/// How the subject differs since; empty if it says so itself.
std::string difference_of(const logged_change& c) {
  if (c.action == "config.erase")
    return "removed";
  std::string out = c.details.created ? "added" : "";
  out += c.details.created && !c.details.members.empty() ? ", " : "";
  out += audit::spoken_members(c.details);
  return out.empty() && c.is_configuration() ? "written" : out;
}

/// Returns whether a coordinator's record has a change that the nodes' records of its task lack.
bool adds_to(const std::vector<audit::member_change>& at_nodes, const logged_change& c) {
  return std::ranges::any_of(c.details.members, [&at_nodes](const audit::member_change& own) {
    return std::ranges::none_of(at_nodes, [&own](const audit::member_change& other) {
      return other.member == own.member && other.from == own.from && other.to == own.to;
    });
  });
}

} // namespace

void change_list::take(const std::string& node, const audit::logged_record& logged) {
  if (audit::is_change(node, logged.record))
    changes_.push_back(audit::change_of(node, logged));
}

std::vector<logged_change> change_list::changes() const {
  std::map<std::string, std::vector<audit::member_change>> configured; // by task
  std::set<std::string> coordinated;
  for (const auto& one : changes_) {
    if (one.details.task.empty())
      continue;
    if (one.node.empty())
      coordinated.insert(one.details.task);
    else if (one.is_configuration())
      std::ranges::copy(one.details.members, std::back_inserter(configured[one.details.task]));
  }
  std::vector<logged_change> out;
  std::ranges::copy_if(changes_, std::back_inserter(out), [&](const logged_change& one) {
    if (!one.node.empty() && one.action.starts_with("provider."))
      return false;
    if (!one.node.empty())
      return one.is_configuration() || !coordinated.contains(one.details.task);
    const auto at_nodes = configured.find(one.details.task);
    return at_nodes == configured.end() || adds_to(at_nodes->second, one);
  });
  std::stable_sort(out.begin(), out.end(),
                   [](const auto& a, const auto& b) { return a.time < b.time; });
  return out;
}

std::string lines_of(const std::vector<logged_change>& changes, std::int64_t now) {
  std::vector<std::array<std::string, 3>> rows;
  std::array<std::size_t, 3> widths{};
  for (const auto& one : changes) {
    auto& row = rows.emplace_back(std::array<std::string, 3>{
        local_time_of(one.time, now), printable_text(one.who), subject_of(one)});
    for (std::size_t i = 0; i < row.size(); ++i)
      widths[i] = std::max(widths[i], row[i].size());
  }
  std::string out;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    for (std::size_t column = 0; column < widths.size(); ++column) {
      rows[i][column].resize(widths[column], ' ');
      out += rows[i][column] + "  ";
    }
    out += difference_of(changes[i]) + audit::caveats_of(changes[i]);
    out.erase(out.find_last_not_of(' ') + 1);
    out += '\n';
  }
  return out;
}

std::string sentences_of(const std::vector<logged_change>& changes, std::int64_t now) {
  std::string out;
  for (const auto& one : changes) {
    const auto time = printable_text(local_time_of(one.time, now));
    out.append(time).append("  ").append(audit::sentence_of(one)).append("\n");
    if (const auto undo = audit::reverse_command(one); !undo.empty())
      out.append(time.size(), ' ').append("    undo: ").append(undo).append("\n");
  }
  return out;
}

bj::array json_of(const std::vector<logged_change>& changes) {
  bj::array out;
  for (const auto& one : changes) {
    bj::array members;
    for (const auto& member : one.details.members)
      members.push_back(
          bj::object{{"member", member.member}, {"from", member.from}, {"to", member.to}});
    out.push_back(bj::object{{"time", one.time},
                             {"who", one.who},
                             {"node", one.node},
                             {"action", one.action},
                             {"object", one.object},
                             {"created", one.details.created},
                             {"changes", std::move(members)},
                             {"left_out", one.details.left_out},
                             {"sentence", audit::sentence_of(one)},
                             {"undo", audit::reverse_command(one)},
                             {"actor", one.actor},
                             {"unconfirmed", one.is_unconfirmed}});
  }
  return out;
}

} // namespace custos::cli
