#include "runtime/cli/audit/change_lines.hpp"

#include "adapters/text/printable.hpp"
#include "runtime/cli/since.hpp"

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
/// Members that a reader knows without the object that they are in.
constexpr std::string_view access_start = "access.";

std::string printable_text(std::string_view value) {
  return text::printable(value, printable_bytes_max);
}

bool is_configuration(const logged_change& c) {
  return c.action.starts_with("config.");
}

/// What a coordinator's record, or one of a node, is about.
bool is_change(const std::string& node, const audit_record& r) {
  if (r.outcome != "ok")
    return false;
  if (!node.empty())
    return r.action.starts_with("config.") || r.action.starts_with("cluster.") ||
           r.action.starts_with("host.");
  return !r.action.starts_with("session.") && !r.action.starts_with("http.") &&
         !r.action.starts_with("audit.");
}

/// "key-providers/disk" as people say it: "provider disk".
std::string spoken(std::string_view object) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 13> kinds{
      {{"tpm-cas", "TPM CA"},
       {"endorsement-keys", "endorsement key"},
       {"base-images", "image"},
       {"settings", "settings"},
       {"key-providers", "provider"},
       {"principals", "access of"},
       {"hosts", "host"},
       {"token-keys", "token key"},
       {"denials", "denial"},
       {"host-groups", "host group"},
       {"consumer-principals", "consumer principal"},
       {"key-holders", "keys of TPM"},
       {"host-boots", "accepted boots of host"}}};
  const auto slash = object.find('/');
  if (object == "settings/settings")
    return "settings";
  for (const auto& [kind, word] : kinds)
    if (slash != std::string_view::npos && object.substr(0, slash) == kind)
      return std::string(word) + " " + printable_text(object.substr(slash + 1));
  return printable_text(object);
}

std::string text_of(const bj::value& value, const std::string& nothing) {
  if (value.is_null())
    return nothing;
  if (value.is_string())
    return printable_text(value.get_string());
  if (!value.is_array())
    return printable_text(bj::serialize(value));
  std::string out;
  for (const auto& item : value.get_array())
    out += (out.empty() ? "" : ", ") + text_of(item, nothing);
  return out.empty() ? nothing : out;
}

/// "images: any -> web"
std::string text_of(const audit::member_change& c, bool created) {
  std::string_view name = c.member;
  const bool is_access = name.starts_with(access_start);
  if (is_access)
    name.remove_prefix(access_start.size());
  const std::string nothing = is_access ? "any" : "none";
  const auto from = text_of(c.from, nothing);
  const auto to = text_of(c.to, nothing);
  if (created)
    return printable_text(name) + ": " + to;
  return printable_text(name) + ": " + (from == to ? "changed" : from + " -> " + to);
}

/// "provider disk", "user.add bob"
std::string subject_of(const logged_change& c) {
  if (is_configuration(c))
    return spoken(c.object);
  return printable_text(c.action.substr(c.action.find(':') + 1) + (c.object.empty() ? "" : " ") +
                        c.object);
}

/// How the subject differs since; empty if it says so itself.
std::string difference_of(const logged_change& c) {
  if (c.action == "config.erase")
    return "removed";
  std::string out = c.told.created ? "added" : "";
  for (const auto& member : c.told.members)
    out += (out.empty() ? "" : ", ") + text_of(member, c.told.created);
  if (c.told.left_out != 0)
    out += ", and " + std::to_string(c.told.left_out) + " more";
  return out.empty() && is_configuration(c) ? "written" : out;
}

/// Reads a node's record of an approval, a withdrawal or a forgotten host. Its detail describes the
/// boot, and ends with the person and the task if the coordinator made the call.
audit::config_change host_change_of(const audit_record& r) {
  const auto behalf = std::min(r.detail.rfind(R"({"for":)"), r.detail.size());
  auto out = audit::config_change_of(r.detail.substr(behalf));
  auto boot = r.detail.substr(0, behalf);
  boot.erase(boot.find_last_not_of(' ') + 1);
  if (r.action == "host.approve")
    out.members.push_back({"approved_boot", nullptr, bj::string(boot)});
  else if (r.action == "host.withdraw")
    out.members.push_back({"approved_boot", bj::string(boot), nullptr});
  return out;
}

/// Returns whether a coordinator's record has a change that the nodes' records of its task lack.
bool adds_to(const std::vector<audit::member_change>& at_nodes, const logged_change& c) {
  return std::ranges::any_of(c.told.members, [&at_nodes](const audit::member_change& own) {
    return std::ranges::none_of(at_nodes, [&own](const audit::member_change& other) {
      return other.member == own.member && other.from == own.from && other.to == own.to;
    });
  });
}

} // namespace

void change_list::take(const std::string& node, const audit::logged_record& logged) {
  const auto& r = logged.record;
  if (!is_change(node, r))
    return;
  logged_change one{logged.time, r.actor, node, r.action, r.object, {}};
  if (node.empty() || is_configuration(one))
    one.told = audit::config_change_of(r.detail);
  else if (r.action.starts_with("host."))
    one.told = host_change_of(r);
  if (!one.told.on_behalf_of.empty())
    one.who = one.told.on_behalf_of;
  changes_.push_back(std::move(one));
}

std::vector<logged_change> change_list::changes() const {
  std::map<std::string, std::vector<audit::member_change>> configured; // by task
  std::set<std::string> coordinated;
  for (const auto& one : changes_) {
    if (one.told.task.empty())
      continue;
    if (one.node.empty())
      coordinated.insert(one.told.task);
    else if (is_configuration(one))
      std::ranges::copy(one.told.members, std::back_inserter(configured[one.told.task]));
  }
  std::vector<logged_change> out;
  std::ranges::copy_if(changes_, std::back_inserter(out), [&](const logged_change& one) {
    if (!one.node.empty())
      return is_configuration(one) || !coordinated.contains(one.told.task);
    const auto at_nodes = configured.find(one.told.task);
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
    out += difference_of(changes[i]);
    out.erase(out.find_last_not_of(' ') + 1);
    out += '\n';
  }
  return out;
}

bj::array json_of(const std::vector<logged_change>& changes) {
  bj::array out;
  for (const auto& one : changes) {
    bj::array members;
    for (const auto& member : one.told.members)
      members.push_back(
          bj::object{{"member", member.member}, {"from", member.from}, {"to", member.to}});
    out.push_back(bj::object{{"time", one.time},
                             {"who", one.who},
                             {"node", one.node},
                             {"action", one.action},
                             {"object", one.object},
                             {"created", one.told.created},
                             {"changes", std::move(members)},
                             {"left_out", one.told.left_out}});
  }
  return out;
}

} // namespace custos::cli
