// Our own routes beside the contract's providers: groups of hosts that access rules name together.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"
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

/// An empty list is left out, because nodes of earlier releases would refuse the member.
void set_login_audiences(bj::object& document, const std::optional<host_list>& audiences) {
  if (audiences && audiences->empty())
    document.erase("login_audiences");
  else if (audiences)
    document["login_audiences"] = bj::array(audiences->begin(), audiences->end());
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
  const auto list = hosts.value_or(host_list());
  bj::object document{{"hosts", bj::array(list.begin(), list.end())}};
  if (description)
    document["description"] = *description;
  set_login_audiences(document, audiences);
  out.document = bj::serialize(document);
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

result<void> change_group(bj::object& document, const group_change& change) {
  if (change.description)
    document["description"] = *change.description;
  set_login_audiences(document, change.login_audiences);
  if (change.hosts)
    document["hosts"] = bj::array(change.hosts->begin(), change.hosts->end());
  auto* const hosts = document.if_contains("hosts");
  if (hosts == nullptr || !hosts->is_array())
    return make_error(errc::malformed, "unexpected answer of a node: expected a host group");
  auto& list = hosts->get_array();
  for (const auto& host : change.add)
    if (std::find(list.begin(), list.end(), bj::value(host)) == list.end())
      list.emplace_back(host);
  for (std::size_t i = 0; i < change.remove.size(); ++i) {
    const auto* const found = std::find(list.begin(), list.end(), bj::value(change.remove[i]));
    // A slip of the pen would leave a host with its keys.
    if (found == list.end())
      return field_error(errc::invalid_argument, "/remove/" + std::to_string(i),
                         "expected a host or pattern of the group, not " + change.remove[i]);
    list.erase(found);
  }
  return {};
}

} // namespace

void add_host_group_operations(operations& to, const rooms&) {
  to.read({"GET", host_groups_path, host_groups_service + ".list", p::read_kms_trust,
           "All host groups, with health: do the nodes agree"},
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
             "Changes who is in a host group, on every node; counts from the next call of a host"},
            read_change, [](call& c, const group_change& change) {
              return c.nodes.edit("host-groups", c.at("name"), [&change](bj::object& document) {
                return change_group(document, change);
              });
            });
  to.change({"DELETE", host_groups_path + "/{name}", host_groups_service + ".delete",
             p::manage_kms_trust,
             "Removes a host group; refused while the access rule of a key provider names it"},
            [](call& c) { return c.nodes.erase("host-groups", c.at("name")); });
}

} // namespace custos::coordinator
