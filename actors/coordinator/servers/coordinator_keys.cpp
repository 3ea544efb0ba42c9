#include "actors/coordinator/servers/coordinator_keys.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/earlier/dated_certificates.hpp"
#include "actors/coordinator/people/administrator_routes.hpp"
#include "actors/coordinator/people/credentials.hpp"
#include "actors/coordinator/people/key_list_calls.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "messages/protocol/earlier/certificate_successor.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace custos::coordinator {

namespace {

std::string root_on(const std::string& server) {
  return std::string(protocol::root_login_prefix) + server;
}

/// Returns why the key cannot be withdrawn and what to do about it, or an empty text if it can.
std::string why_key_stays(const group_status& group, const group_coordinator& leaving) {
  const std::string remedy = ". When all servers are upgraded, run `custos coordinator "
                             "withdraw-old-keys` and `custos admin close-list`";
  if (leaving.key_id.empty())
    return "it ran an earlier release, which did not report its key" + remedy;
  for (const auto& other : group.coordinators) {
    if (other.name == leaving.name)
      continue;
    if (other.key_id == leaving.key_id)
      return other.name + " uses the same key. Erase that server's disk";
    if (other.key_id.empty())
      return other.name + " runs an earlier release, and may use the same key" + remedy;
  }
  return {};
}

/// Withdraws the other coordinator keys and the logins on these servers. A login of `custos init`
/// whose server is unknown ends only if no other server is left. Returns warnings about the logins
/// that have ended, and about what remains.
async<std::vector<std::string>>
withdraw_keys_on(const rooms& in, call& c, std::set<std::string> servers, bool is_last_server) {
  std::vector<std::string> warnings;
  std::map<std::string, withdrawal> by_owner;
  const auto end = [&by_owner](const accepted_key& key) {
    by_owner.try_emplace(key.owner, withdrawal{key.owner}).first->second.keys.push_back(key.key_id);
  };
  for (const auto& cluster : in.authorities.ids()) {
    for (const auto& key : stray_coordinator_keys(in, cluster))
      if (servers.contains(key.server) &&
          (!c.request.peer || key.key_id != protocol::key_id_of(c.request.peer)))
        end(key);
    for (const auto& key : current_keys(in, cluster)) {
      if (key.owner == in.own->connection_name || key.owner == root_on(key.server))
        continue;
      const bool may_be_there = !servers.empty() && may_be_login_of_init(key);
      if (servers.contains(key.server) || (may_be_there && is_last_server)) {
        end(key);
        warnings.push_back(ended_login_warning(key));
      } else if (may_be_there) {
        warnings.push_back(stored_login_warning(key));
      }
    }
  }
  for (const auto& [owner, ended] : by_owner) {
    CUSTOS_CO_TRY(const auto more, co_await withdraw_everywhere(in, ended, "the servers' keys"));
    warnings.insert(warnings.end(), more.begin(), more.end());
  }
  for (const auto& server : servers) {
    const auto root = root_on(server);
    if (!in.access.certified->principals()->principals.contains(root))
      continue;
    const auto nodes = asked_nodes(in, c);
    if (const auto gone = co_await end_access(in, c, nodes, root); !gone)
      warnings.push_back("the nodes may still accept the login of root on " + server +
                         ". Run `custos admin remove " + root + "` when they answer");
  }
  co_return warnings;
}

} // namespace

result<group_coordinator> calling_coordinator(const rooms& in, const crypto::certificate& peer) {
  if (peer && in.group != nullptr) {
    const auto key = protocol::key_id_of(peer);
    const auto all = in.group->status().coordinators;
    const auto found = std::ranges::find(all, key, &group_coordinator::key_id);
    if (found != all.end() && std::ranges::count(coordinator_withdrawal(in).keys, key) == 0)
      return *found;
    // After an upgrade, each coordinator takes a moment to report its key.
    const auto silent = std::ranges::find_if(
        all, [](const auto& one) { return one.answers && one.key_id.empty(); });
    if (found == all.end() && silent != all.end() &&
        peer.common_name() == in.own->connection_name) {
      auto early = make_error(errc::unavailable, "the coordinator " + silent->name +
                                                     " has not reported its key yet. Upgrade it if "
                                                     "it runs an earlier release, and try again");
      early.check = "key-not-reported";
      return early;
    }
  }
  return field_error(errc::forbidden, "client certificate",
                     "this key belongs to no coordinator of the site. Log in on a server that "
                     "`custos coordinator list` shows");
}

async<> check_joining_key(const rooms& in, const call& c) {
  const auto& peer = c.request.peer;
  if (peer)
    CUSTOS_CO_CHECK(protocol::check_not_withdrawn(peer, *in.access.certified->principals()));
  auto accepted = in.group->check_peer(peer);
  if (!accepted && protocol::needs_successor(peer) &&
      peer.common_name() == in.own->connection_name) {
    const auto next = co_await ask_for_successor(in, peer);
    if (next)
      accepted = in.group->check_peer(*next);
  }
  CUSTOS_CO_CHECK(accepted);
  if (in.access.keys->check(peer, in.now()))
    co_return result<void>();
  const auto read = co_await read_key_lists(in);
  auto listed = in.access.keys->check(peer, in.now());
  // The node of a new server puts the key on the list as soon as it has caught up.
  if (!listed)
    listed.failure().code = errc::unavailable;
  co_return listed || read ? listed : read;
}

async<std::vector<std::string>> withdraw_coordinator(const rooms& in, call& c,
                                                     group_coordinator leaving) {
  std::vector<std::string> warnings;
  const auto obstacle = why_key_stays(in.group->status(), leaving);
  if (obstacle.empty()) {
    withdrawal ended{in.own->connection_name};
    ended.keys.push_back(leaving.key_id);
    CUSTOS_CO_TRY(warnings, co_await withdraw_everywhere(in, ended, "the key of " + leaving.name));
  } else {
    warnings.push_back("the key of " + leaving.name + " keeps an administrator's rights, because " +
                       obstacle);
  }
  if (in.known->recovery().secret_on.contains(leaving.name))
    warnings.push_back("the recovery secret is on " + leaving.name +
                       ". Replace it with `custos backup enable --replace`, or with a rekey");
  std::set<std::string> servers;
  servers.insert(leaving.name);
  CUSTOS_CO_TRY(const auto more, co_await withdraw_keys_on(in, c, std::move(servers), false));
  warnings.insert(warnings.end(), more.begin(), more.end());
  co_return warnings;
}

async<reply> withdraw_lost_servers(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto own, calling_coordinator(in, c.request.peer));
  c.about.actor = root_on(own.name);
  std::set<std::string> lost;
  bool is_open = false;
  for (const auto& cluster : in.authorities.ids()) {
    CUSTOS_CO_TRY(const auto list, co_await exchange_key_list(in, cluster));
    is_open = is_open || !list.policy.closed;
    for (const auto& key : list.keys)
      lost.insert(key.server);
  }
  const auto people = in.access.certified->principals();
  for (const auto& [name, person] : people->principals)
    if (name.starts_with(protocol::root_login_prefix))
      lost.insert(name.substr(protocol::root_login_prefix.size()));
  lost.erase("");
  for (const auto& one : in.group->status().coordinators)
    lost.erase(one.name);
  c.note_change("servers", boost::json::value_from(lost), boost::json::array());
  const bool is_last_server = in.group->status().coordinators.size() == 1;
  CUSTOS_CO_TRY(auto warnings, co_await withdraw_keys_on(in, c, lost, is_last_server));
  for (const auto& cluster : in.authorities.ids())
    for (const auto& key : current_keys(in, cluster))
      if (key.by != key.owner && key.by.starts_with(protocol::root_login_prefix) &&
          lost.contains(key.by.substr(protocol::root_login_prefix.size())))
        warnings.push_back(outliving_key_warning(key));
  if (is_open)
    warnings.emplace_back("keys of lost servers may still work, because the list of accepted keys "
                          "is open. Run `custos admin close-list`");
  co_return c.reports(warnings);
}

std::string ended_login_warning(const accepted_key& key) {
  return "the login of " + key.owner + " that was stored on " +
         (key.server.empty() ? "the first server" : key.server) +
         " has ended, with all its copies. For a new one, run `custos login --local` as root on a "
         "server";
}

std::vector<std::string> removed_secret_holders(const rooms& in) {
  std::vector<std::string> out;
  if (in.group == nullptr)
    return out;
  const auto servers = in.group->status().coordinators;
  const auto setting = in.known->recovery();
  for (const auto& name : setting.secret_on)
    if (std::ranges::count(servers, name, &group_coordinator::name) == 0)
      out.push_back(name);
  return out;
}

async<reply> log_in_locally(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto server, calling_coordinator(in, c.request.peer));
  const auto name = root_on(server.name);
  c.about.actor = name;
  CUSTOS_CO_TRY(auto body, json::parse_object(c.request.body, body_bytes_max));
  CUSTOS_CO_TRY(const auto csr, body.string("csr", pem_bytes_max));
  CUSTOS_CO_CHECK(body.finish());
  const auto nodes = asked_nodes(in, c);
  CUSTOS_CO_CHECK(nodes);
  // Without a majority, this fails before the last login has been ended.
  CUSTOS_CO_CHECK(co_await nodes->read_if_there("principals", name));
  CUSTOS_CO_CHECK(co_await end_access(in, c, nodes, name));
  c.forget_changes();
  const new_administrator root{name, role::administrator, csr, false, name, server.name};
  CUSTOS_CO_TRY(auto login, co_await issue_login(in, c, *nodes, root));
  login["coordinator"] = server.url;
  co_return login;
}

} // namespace custos::coordinator
