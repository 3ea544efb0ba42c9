#include "cli/coordinator/outliving_access.hpp"

#include "actors/audit/changes/logged_change.hpp"
#include "actors/audit/strangers.hpp"
#include "actors/coordinator/people/key_list_calls.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "cli/audit/audit_source.hpp"
#include "cli/coordinator/key_list_commands.hpp"
#include "cli/since.hpp"

#include <algorithm>

namespace custos::cli {

namespace {

using audit::logged_change;

/// Adds the changes of one log that bear on access: those of the person, and those that end them.
result<void> read_access_changes(const audit_source& from, const std::string& name,
                                 std::vector<logged_change>& out) {
  const auto node = audit::node_of_log(from.name);
  std::vector<audit::record_query> queries;
  if (node.empty()) {
    queries.push_back({.actor = name});
    for (const auto* action :
         {"user.*", "custos:Backups.*", "custos:SignIn.*", "custos:Administrators.*"})
      queries.push_back({.action = action});
  } else {
    queries.push_back({.action = "cluster.*"});
  }
  for (const auto& query : queries)
    CUSTOS_CHECK(read_all(from, query, [&](const std::string& line) -> result<bool> {
      CUSTOS_TRY(const auto logged, audit::record_of(line));
      if (audit::is_change(node, logged.record))
        out.push_back(audit::change_of(node, logged));
      return true;
    }));
  return {};
}

/// What is left of a person's doings after a series of changes. A text is the time of the change.
struct leftovers {
  std::string backup;
  std::string recovery_key;
  std::string sign_in;
  std::set<std::string> invited;   ///< The people who have accepted the person's links.
  std::set<std::string> passwords; ///< The users whose password the person has chosen.
  std::set<std::string> tokens;    ///< The ids of the person's tokens for nodes.
  std::set<std::string> nodes;     ///< The nodes that have joined with one of them.

  void take(const logged_change& change, const std::string& name) {
    const bool is_own = change.who == name;
    const auto& action = change.action;
    const auto text_of = [&change](const char* member) {
      const auto* const value = change.member(member).to.if_string();
      return value == nullptr ? std::string() : std::string(*value);
    };
    if (action == "cluster.rekey" && !change.is_unconfirmed)
      backup.clear();
    else if (is_own && (action == "cluster.backup" || action == "coordinator.backup"))
      backup = change.time;
    else if (action == "custos:Backups.setRecoveryKey")
      recovery_key = is_own ? change.time : "";
    else if (action == "custos:SignIn.set" || action == "custos:SignIn.remove")
      sign_in = is_own && action == "custos:SignIn.set" ? change.time : "";
    else if (action == "custos:Administrators.accept" && text_of("invited_by") == name)
      invited.insert(change.object);
    else if (action == "custos:Administrators.accept" || action == "custos:Administrators.delete")
      invited.erase(change.object);
    else if (is_own && (action == "user.add" || action == "user.set_password"))
      passwords.insert(change.object);
    else if (action == "user.set_password" || action == "user.set_own_password" ||
             action == "user.remove")
      passwords.erase(change.object);
    else if (is_own && action == "cluster.token")
      tokens.insert(text_of("token"));
    else if (action == "cluster.join" && !text_of("token").empty() &&
             tokens.contains(text_of("token")))
      nodes.insert(text_of("node"));
    else if (action == "cluster.remove" || action == "cluster.leave")
      nodes.erase(change.object);
  }
};

} // namespace

std::vector<std::string> outliving_access(session& s, const std::string& name) {
  std::vector<logged_change> changes;
  std::vector<std::string> unread;
  const auto sources = sources_of(s, {.node = "", .directory = "", .site = true});
  if (!sources)
    return {"the audit logs cannot be read, so check `custos audit changes` for backups that " +
            name + " has downloaded: " + sources.failure().message};
  for (const auto& gap : sources->gaps)
    if (gap.kind == audit::gap_kind::unreachable)
      unread.push_back(gap.log);
  for (const auto& one : sources->all)
    if (!read_access_changes(one, name, changes))
      unread.push_back(one.name);
  std::ranges::stable_sort(changes, {}, &logged_change::time);
  leftovers left;
  for (const auto& change : changes)
    left.take(change, name);
  left.passwords.erase(name);
  left.invited.erase(name);
  std::vector<std::string> out;
  if (!left.backup.empty())
    out.push_back(name + " downloaded a backup on " + left.backup +
                  ", which has the site's keys. If it may be misused, run `custos cluster rekey`");
  if (!left.recovery_key.empty())
    out.push_back(name + " set the secret that opens the daily backups on " + left.recovery_key +
                  ". Replace it with `custos backup enable --replace`");
  if (!left.sign_in.empty())
    out.push_back(name + " chose the sign-in provider and its groups on " + left.sign_in +
                  ". Check them with `custos sign-in show`");
  if (!left.invited.empty())
    out.push_back(name + " invited " + text::joined(left.invited) +
                  ", who can still log in. If you do not know them, run `custos admin remove`");
  if (!left.passwords.empty())
    out.push_back(name + " chose the password of " + text::joined(left.passwords) +
                  ". Replace it with `custos user set-password`");
  if (!left.nodes.empty())
    out.push_back(name + " invited the server " + text::joined(left.nodes) +
                  ", which has the site's keys. Check who else is root there");
  if (!unread.empty())
    out.push_back("the audit log of " + text::joined(unread) +
                  " cannot be read, so a backup that " + name +
                  " has downloaded there is not named here");
  return out;
}

std::vector<std::string> outliving_access_and_keys(session& s, const std::string& name) {
  auto out = outliving_access(s, name);
  const auto people = s.ask("GET", std::string(administrators_path));
  if (!people || !people->is_array()) {
    out.push_back("check `custos admin list --keys` for keys that " + name + " has made");
    return out;
  }
  for (const auto& person : people->get_array())
    for (const auto& key : json::array_of(json::object_in(person), "keys"))
      if (json::text_of(json::object_in(key), "by") == audit::actor_of_person(name))
        out.push_back(coordinator::outliving_key_warning(
            {.name = "",
             .owner = json::text_of(json::object_in(person), "name"),
             .key_id = json::text_of(json::object_in(key), "id"),
             .by = name,
             .since = unix_time_of(json::text_of(json::object_in(key), "since")).value_or(0)}));
  return out;
}

} // namespace custos::cli
