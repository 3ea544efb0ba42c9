#include "cli/disaster/restored_keys.hpp"

#include "actors/coordinator/people/key_list_calls.hpp"
#include "actors/coordinator/servers/coordinator_keys.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/server_login.hpp"
#include "messages/protocol/key_list.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/machine_name.hpp"

#include <map>

namespace custos::cli {

namespace {

/// Returns the entry of this machine's stored login, if the backup's site has issued that and
/// grants its name access.
std::optional<accepted_key> key_of_stored_login(const backup::cluster_content& content,
                                                std::int64_t now) {
  global_options stored;
  apply_stored_context(stored);
  const auto pem = runtime::read_certificate_file(stored.certificate);
  const auto login = pem ? crypto::certificate_from_pem(as_bytes(*pem)) : pem.failure();
  const auto config = content.state.snapshot();
  const crypto::verify_options options{.use = crypto::purpose::tls_client, .now = now};
  if (!login || !crypto::verify_chain(*login, {}, {content.keys.ca_certificate}, options) ||
      !config->principals.contains(login->common_name()) ||
      !protocol::check_not_withdrawn(*login, *config))
    return std::nullopt;
  const auto* const listed = protocol::listed_key(*login, *config);
  return listed != nullptr ? *listed : protocol::entry_for_new(*login, "restore", now);
}

/// Returns whether the stored login, which has this key, was made for one of the lost servers.
bool is_stored_login_of_lost_server(const accepted_key& key) {
  const auto folder = context_folder();
  return (key.by == "init" && !key.server.empty()) || (folder && is_login_of_server(*folder));
}

withdrawal stored_withdrawal(const config_snapshot& config, const std::string& name) {
  const auto found = config.withdrawals.find(name);
  return found == config.withdrawals.end() ? withdrawal{name} : found->second;
}

std::string ended_key_warning(const accepted_key& key) {
  return "the key " + coordinator::short_key_id(key) +
         " of `coordinator` no longer works, because a lost server may have had it. If another "
         "machine uses it, give that machine a new one from `custos cluster certificate --name "
         "coordinator`";
}

} // namespace

result<cluster::client_credentials> issue_for_restore(backup::cluster_content& content,
                                                      const std::string& name) {
  const auto generation = protocol::current_generation(*content.state.snapshot(), name);
  CUSTOS_TRY(auto issued,
             cluster::issue_client_certificate(
                 content.keys, {name, "", generation, runtime::system_clock_source()()}));
  CUSTOS_TRY(const auto key, cluster::entry_for_credentials(issued, "restore"));
  if (content.state.version() >= protocol::cluster_version_key_lists)
    CUSTOS_CHECK(put_offline(content.state, key.name, key));
  return issued;
}

result<ended_keys> end_keys_of_lost_servers(backup::cluster_content& content,
                                            repeated_changes& out) {
  const auto now = runtime::system_clock_source()();
  auto& state = content.state;
  const auto config = state.snapshot();
  ended_keys outcome;
  auto keys = config->accepted_keys;
  if (auto own = key_of_stored_login(content, now)) {
    outcome.has_stored_login = is_stored_login_of_lost_server(*own);
    if (outcome.has_stored_login) {
      if (own->server.empty())
        own->server = runtime::machine_name();
      keys[own->name] = *own;
    } else {
      own->used = now;
      own->server = runtime::machine_name();
      CUSTOS_CHECK(put_offline(state, own->name, *own));
      keys.erase(own->name);
    }
  }
  std::map<std::string, withdrawal> by_owner;
  for (const auto& [name, key] : keys) {
    // An open list collects a key without its server.
    const bool is_coordinator = protocol::is_coordinator_key(key);
    if (key.owner.starts_with(protocol::root_login_prefix) ||
        (!is_coordinator && key.server.empty() && !coordinator::may_be_login_of_init(key)))
      continue;
    by_owner.try_emplace(key.owner, stored_withdrawal(*config, key.owner))
        .first->second.keys.push_back(key.key_id);
    if (!protocol::is_withdrawn(key, *config) && (!is_coordinator || key.server.empty()))
      outcome.warnings.push_back(is_coordinator ? ended_key_warning(key)
                                                : coordinator::ended_login_warning(key));
  }
  for (const auto& [owner, ended] : by_owner) {
    CUSTOS_CHECK(put_offline(state, owner, ended));
    out.withdrawals.push_back(ended);
  }
  for (const auto& [name, person] : config->principals) {
    if (!name.starts_with(protocol::root_login_prefix))
      continue;
    auto ended = stored_withdrawal(*config, name);
    ended.generation = std::max(ended.generation + 1, now);
    CUSTOS_CHECK(put_offline(state, name, ended));
    CUSTOS_CHECK(apply_offline(
        state, {"", config_action::erase, object_kind::principal, name, "", {}, "restore"}));
    out.withdrawals.push_back(ended);
    out.removed_principals.push_back(name);
  }
  return outcome;
}

} // namespace custos::cli
