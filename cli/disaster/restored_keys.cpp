#include "cli/disaster/restored_keys.hpp"

#include "actors/coordinator/people/key_list_calls.hpp"
#include "cli/setup/context.hpp"
#include "messages/protocol/key_list.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/machine_name.hpp"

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
  auto out = listed != nullptr ? *listed : protocol::entry_for_new(*login, "restore", now);
  out.used = now;
  out.server = runtime::machine_name();
  return out;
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

result<std::vector<std::string>> end_keys_of_lost_servers(backup::cluster_content& content,
                                                          repeated_changes& out) {
  const auto now = runtime::system_clock_source()();
  const auto own = key_of_stored_login(content, now);
  auto& state = content.state;
  const auto config = state.snapshot();
  if (own)
    CUSTOS_CHECK(put_offline(state, own->name, *own));
  std::vector<std::string> warnings;
  auto coordinators = stored_withdrawal(*config, std::string(protocol::coordinator_owner));
  for (const auto& [name, key] : config->accepted_keys) {
    if (own && own->name == name)
      continue;
    if (protocol::is_coordinator_key(key)) { // An open list collects a key without its server.
      coordinators.keys.push_back(key.key_id);
      if (key.server.empty() && !protocol::is_withdrawn(key, *config))
        warnings.push_back(ended_key_warning(key));
    } else if (key.server.empty() ? coordinator::may_be_login_of_init(key)
                                  : !key.owner.starts_with(protocol::root_login_prefix)) {
      warnings.push_back(coordinator::stored_login_warning(key));
    }
  }
  if (!coordinators.keys.empty()) {
    CUSTOS_CHECK(put_offline(state, coordinators.name, coordinators));
    out.withdrawals.push_back(coordinators);
  }
  for (const auto& [name, person] : config->principals) {
    if (!name.starts_with(protocol::root_login_prefix) || (own && own->owner == name))
      continue;
    auto ended = stored_withdrawal(*config, name);
    ended.generation = std::max(ended.generation + 1, now);
    CUSTOS_CHECK(put_offline(state, name, ended));
    CUSTOS_CHECK(apply_offline(
        state, {"", config_action::erase, object_kind::principal, name, "", {}, "restore"}));
    out.withdrawals.push_back(ended);
    out.removed_principals.push_back(name);
  }
  return warnings;
}

} // namespace custos::cli
