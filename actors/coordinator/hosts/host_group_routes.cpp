// Our own routes beside the contract's providers: groups of hosts that access rules name together.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/hosts/host_objects.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/text.hpp"
#include "messages/config_commands.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

constexpr std::size_t description_bytes_max = 512;
constexpr std::size_t hosts_max = 4096;

const std::string host_groups_path =
    "/custos/v1/trust-authority-clusters/{cluster}/kms/host-groups";
const std::string host_groups_service = "custos.kms:HostGroups";

using host_list = std::vector<std::string>;

/// What is a host and what a pattern is judged by the node; here only the form is.
result<std::optional<host_list>> hosts_in(json::object& o, std::string_view name) {
  if (!o.has(name))
    return std::optional<host_list>();
  CUSTOS_TRY(auto out, read_texts(o, name, hosts_max, name_bytes_max));
  return std::optional(std::move(out));
}

struct new_group {
  std::string name;
  std::string document;
};

result<new_group> read_new_group(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, body_bytes_max));
  new_group out;
  CUSTOS_TRY(out.name, o.string("name", name_bytes_max));
  if (!is_object_name(out.name))
    return bad_object_name("/name");
  CUSTOS_TRY(const auto description, o.optional_string("description", description_bytes_max));
  CUSTOS_TRY(const auto hosts, hosts_in(o, "hosts"));
  CUSTOS_TRY(const auto audiences, hosts_in(o, "login_audiences"));
  CUSTOS_CHECK(o.finish());
  cluster::editable<host_group> group;
  // The nodes name a bad entry by its index, so the list keeps its order.
  group.set_verbatim(&host_group::hosts, bj::value_from(hosts.value_or(host_list())));
  group->description = description.value_or("");
  group->login_audiences = audiences.value_or(host_list());
  out.document = bj::serialize(group.document());
  return out;
}

/// What is said takes the place of what was; `add` and `remove` leave the other hosts as they are.
struct group_change {
  std::optional<std::string> description;
  std::optional<host_list> hosts;
  std::optional<host_list> login_audiences;
  host_list add;
  host_list remove;
};

result<group_change> read_change(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, body_bytes_max));
  group_change out;
  CUSTOS_TRY(out.description, o.optional_string("description", description_bytes_max));
  CUSTOS_TRY(out.hosts, hosts_in(o, "hosts"));
  CUSTOS_TRY(out.login_audiences, hosts_in(o, "login_audiences"));
  CUSTOS_TRY(auto add, hosts_in(o, "add"));
  CUSTOS_TRY(auto remove, hosts_in(o, "remove"));
  CUSTOS_CHECK(o.finish());
  if (out.hosts && (add || remove))
    return field_error(errc::invalid_argument, "/hosts",
                       "expected either all hosts, or those to add and remove");
  out.add = std::move(add).value_or(host_list());
  out.remove = std::move(remove).value_or(host_list());
  return out;
}

/// Returns those of the entries to remove that are no typing errors, even if the group lacks them:
/// patterns, and hosts that the site knows.
async<host_list> known_entries(const rooms& in, const cluster_nodes& nodes,
                               const host_list& removed) {
  host_list out;
  for (const auto& one : removed) {
    bool is_known = one.contains('*') || trusted_host(*in.known, one).ok();
    if (!is_known && is_host_name(one)) {
      CUSTOS_CO_TRY(const auto binding, co_await nodes.read_document("hosts", one));
      is_known = binding.has_value();
    }
    if (is_known)
      out.push_back(one);
  }
  co_return out;
}

result<void> change_group(cluster::editable<host_group>& group, const group_change& change,
                          const host_list& known) {
  if (!change.hosts && !group.verbatim(&host_group::hosts).is_array())
    return make_error(errc::malformed, "unexpected answer of a node: expected a host group");
  if (change.description)
    group->description = *change.description;
  if (change.login_audiences)
    group->login_audiences = *change.login_audiences;
  auto list = change.hosts.value_or(hosts_and_patterns_of(*group));
  for (const auto& host : change.add)
    if (std::ranges::find(list, host) == list.end())
      list.push_back(host);
  std::vector<std::size_t> absent;
  for (std::size_t i = 0; i < change.remove.size(); ++i)
    if (std::erase(list, change.remove[i]) == 0)
      absent.push_back(i);
  // A slip of the pen would leave a host with its keys, and so would a pattern that still has it.
  for (const auto i : absent) {
    const auto& name = change.remove[i];
    const auto overlaps = [&name](const std::string& entry) {
      return text::matches_pattern(name, entry) || text::matches_pattern(entry, name);
    };
    if (!std::ranges::contains(known, name) || std::ranges::any_of(list, overlaps))
      return field_error(errc::invalid_argument, "/remove/" + std::to_string(i),
                         "expected a host or pattern of the group, not " + name);
  }
  group.set_verbatim(&host_group::hosts, bj::value_from(list));
  return {};
}

async<> update_group(const rooms& in, const call& c, const group_change& change) {
  CUSTOS_CO_TRY(const auto known, co_await known_entries(in, c.nodes, change.remove));
  const auto edit = [&](auto& group) { return change_group(group, change, known); };
  co_return co_await edit_stored<host_group>(c.nodes, c.at("name"), edit);
}

} // namespace

void add_host_group_operations(operations& to, const rooms& in) {
  to.read({"GET", host_groups_path, host_groups_service + ".list", p::read_kms_trust,
           "Lists the host groups, and whether the nodes agree on them"},
          [](call& c) { return read_shown(c.nodes, "host-groups"); });
  to.read({"GET", host_groups_path + "/{name}", host_groups_service + ".get", p::read_kms_trust,
           "One host group"},
          [](call& c) { return read_shown(c.nodes, "host-groups", c.at("name")); });
  to.change({"POST", host_groups_path, host_groups_service + ".create", p::manage_kms_trust,
             "Creates a host group on every node", 201},
            read_new_group, [](call& c, const new_group& group) {
              return created(c.nodes, "host-groups", group.name, group.document);
            });
  to.change({"PATCH", host_groups_path + "/{name}", host_groups_service + ".update",
             p::manage_kms_trust,
             "Changes the members of a host group, with effect from each host's next request"},
            read_change,
            [&in](call& c, const group_change& change) { return update_group(in, c, change); });
  to.change({"DELETE", host_groups_path + "/{name}", host_groups_service + ".delete",
             p::manage_kms_trust,
             "Removes a host group; refused while the access rule of a key provider names it"},
            [](call& c) { return c.nodes.erase("host-groups", c.at("name")); });
}

} // namespace custos::coordinator
