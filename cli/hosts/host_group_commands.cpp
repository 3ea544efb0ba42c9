// custos host-group: hosts that access rules of key providers name together.

#include "adapters/json/member.hpp"
#include "cli/commands.hpp"
#include "cli/creation.hpp"
#include "cli/deletion.hpp"
#include "cli/impact/announcement.hpp"
#include "messages/protocol/document.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

namespace custos::cli {

namespace bj = boost::json;

/// The request that creates or changes a host group. A missing member stays as it is.
struct host_group_change {
  std::optional<std::string> description;
  std::optional<bj::array> hosts, login_audiences;
  std::optional<std::vector<std::string>> add, remove;
  std::optional<std::string> name;
};
BOOST_DESCRIBE_STRUCT(host_group_change, (),
                      (description, hosts, login_audiences, add, remove, name))

namespace {

struct group_arguments {
  std::string name;
  std::string description;
  std::vector<std::string> hosts, add, remove; ///< hosts {"none"}: the list is emptied
  std::vector<std::string> login_audiences;
};

result<std::string> groups_path(session& s) {
  return below(own_authority(s), "/kms/host-groups");
}

host_group_change group_change_of(const group_arguments& a) {
  host_group_change out;
  if (!a.description.empty())
    out.description = a.description == cleared ? "" : a.description;
  if (!a.hosts.empty())
    out.hosts = list_of(a.hosts);
  if (!a.login_audiences.empty())
    out.login_audiences = list_of(a.login_audiences);
  if (!a.add.empty())
    out.add = a.add;
  if (!a.remove.empty())
    out.remove = a.remove;
  return out;
}

/// Hosts that have joined the group since are no difference.
bool is_same_group(const bj::object& stored, const host_group_change& wanted) {
  const auto set_of = [](const bj::array& list) {
    std::set<std::string> out;
    for (const auto& one : list)
      out.insert(bj::serialize(one));
    return out;
  };
  auto hosts = set_of(wanted.hosts.value_or(bj::array()));
  auto stored_hosts = set_of(json::array_of(stored, "hosts"));
  for (const auto& joined : set_of(json::array_of(stored, "joined")))
    if (!hosts.contains(joined))
      stored_hosts.erase(joined);
  return hosts == stored_hosts &&
         json::text_of(stored, "description") == wanted.description.value_or("") &&
         set_of(json::array_of(stored, "login_audiences")) ==
             set_of(wanted.login_audiences.value_or(bj::array()));
}

result<bj::value> create_host_group(session& s, const group_arguments& a) {
  auto body = group_change_of(a);
  body.name = a.name;
  return create_unless_same(
      s, groups_path(s), a.name, protocol::encode(body),
      [&body](const bj::object& stored) { return is_same_group(stored, body); });
}

result<bj::value> delete_host_group(session& s, const group_arguments& a) {
  return delete_if_there(s, below(groups_path(s), "/" + segment(a.name)), "host group " + a.name);
}

result<bj::value> set_host_group(session& s, const group_arguments& a) {
  const auto change = protocol::encode(group_change_of(a));
  if (change.empty())
    return field_error(errc::invalid_argument, "set",
                       "expected --hosts, --add, --remove, --login-audiences or --description");

  return s.ask("PATCH", below(groups_path(s), "/" + segment(a.name)), change);
}

CLI::Option* add_common_options(CLI::App* c, group_arguments& a) {
  c->add_option("name", a.name, "Its name")->required();
  c->add_option("--description", a.description, "Description; none: remove it");
  c->add_option("--login-audiences", a.login_audiences,
                "All audiences for which these hosts may get tokens, such as vault; none: "
                "no audiences")
      ->delimiter(',');
  return c->add_option("--hosts", a.hosts, "Host ids and patterns such as web-*; none: no hosts")
      ->delimiter(',');
}

} // namespace

void add_host_group_commands(command_set& commands) {
  auto* const group =
      commands.group("host-group", "Groups of hosts, for the access rules of key providers");
  const auto [create, a] =
      commands.command(group, "create", "Create a host group", create_host_group);
  add_common_options(create, a);

  const auto [set, e] = commands.command(
      group, "set",
      "Change the given options of a group; takes effect with the next call of a host",
      set_host_group);
  auto* const hosts = add_common_options(set, e);
  set->add_option("--add", e.add, "Hosts and patterns to add")->delimiter(',')->excludes(hosts);
  set->add_option("--remove", e.remove, "Hosts and patterns to remove")
      ->delimiter(',')
      ->excludes(hosts);

  add_yes_flag(set);
  add_shown(commands, group, "list", "List all host groups", groups_path);
  add_single(commands, group, "get", "Show a host group",
             {"GET", groups_path, "Name of the host group"});
  const auto [remove, d] = commands.command(
      group, "delete", "Delete a host group that no access rule uses", delete_host_group);
  remove->add_option("name", d.name, "Name of the host group")->required();
  add_yes_flag(remove);
}

} // namespace custos::cli
