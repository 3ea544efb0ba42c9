#include "cli/setup/server_login.hpp"

#include "adapters/files/files.hpp"
#include "adapters/json/member.hpp"
#include "cli/cluster/node_key_options.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/first_server.hpp"
#include "cli/setup/local_server.hpp"
#include "cli/warn.hpp"
#include "cluster/secrets/key_vault.hpp"
#include "cluster/secrets/node_key_environment.hpp"
#include "messages/protocol/key_list.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/identity.hpp"
#include "runtime/program/machine_name.hpp"

#include <algorithm>

namespace custos::cli {

namespace {

/// Every command waits this long for a node without a majority, until the login is registered.
constexpr std::uint32_t login_registration_timeout_s = 2;

bool is_in_login(const std::filesystem::path& path) {
  std::error_code unreadable;
  return std::filesystem::exists(path, unreadable);
}

result<crypto::certificate> certificate_of_login(const std::filesystem::path& folder) {
  CUSTOS_TRY(const auto pem, runtime::read_certificate_file(folder / "admin.crt"));
  return crypto::certificate_from_pem(as_bytes(pem));
}

bool was_made_for_server(const std::filesystem::path& folder,
                         const result<crypto::certificate>& login) {
  return is_in_login(folder / "init") ||
         (login && login->common_name().starts_with(protocol::root_login_prefix));
}

result<cluster::key_vault> open_login_vault(const std::string& key_file) {
  return cluster::key_vault::open(cluster::key_vault::folder_beside(key_file),
                                  cluster::node_key_access_of(own_tcti(), ""));
}

result<void> seal_login_key(const std::string& key_file, const crypto::key& key) {
  CUSTOS_TRY(auto vault, open_login_vault(key_file));
  if (!vault.protects())
    CUSTOS_CHECK(vault.change_source(
        {{cluster::node_key_source::tpm, {}}, cluster::node_key_access_of(own_tcti(), "")}));
  return vault.write(key_file, key);
}

result<http::tls_identity> load_sealed_login(const global_options& options) {
  CUSTOS_TRY(auto chain, runtime::read_certificate_file(options.certificate));
  const auto vault = open_login_vault(options.key);
  if (!vault)
    return field_error(vault.failure().code, options.key,
                       "this login works only with the TPM of the server that made it: " +
                           vault.failure().message +
                           ". Move its folder away, and run `custos login --local` on a server");
  CUSTOS_TRY(auto key, vault->read(options.key));
  return http::tls_identity{std::move(chain), std::move(key)};
}

/// Returns the key of the login of `custos init`, unless it is known to be registered.
std::optional<accepted_key> unregistered_key_of_init(const std::filesystem::path& folder) {
  if (!is_root_on_server() || !is_in_login(folder / "init"))
    return std::nullopt;
  const auto login = certificate_of_login(folder);
  if (!login)
    return std::nullopt;
  auto key = protocol::entry_for(*login);
  const auto known = files::read_text_file(folder / "registered-key", files::pem_file_bytes_max);
  return known && *known == key.key_id ? std::nullopt : std::optional(std::move(key));
}

void register_with_own_key(const global_options& options, const http::tls_identity& identity) {
  const auto trusted = runtime::read_certificate_file(options.ca);
  if (!trusted)
    return;
  global_options local;
  local.timeout_s = login_registration_timeout_s;
  auto& with = local.connection.emplace();
  with.trusted_pem = *trusted;
  with.identity = identity;
  session caller(local);
  // A failure is normal while the node is stopped, has no majority or runs an earlier release.
  [[maybe_unused]] const auto registered = register_login_of_init(caller);
}

} // namespace

bool is_login_of_server(const std::filesystem::path& folder) {
  return was_made_for_server(folder, certificate_of_login(folder));
}

result<void> write_login_key(const std::filesystem::path& folder, const std::string& certificate,
                             const crypto::secret_bytes& key) {
  const auto file = folder / "admin.key";
  if (!was_made_for_server(folder, crypto::certificate_from_pem(as_bytes(certificate))) ||
      !has_node_key_in_tpm(node_data_folder))
    return files::replace_file(file, key.reveal_secret(), 0600);
  CUSTOS_TRY(const auto parsed, crypto::private_key_from_pem(key.reveal_secret()));
  return seal_login_key(file, parsed);
}

result<http::tls_identity> load_login(const global_options& options) {
  auto identity = runtime::load_identity(options.certificate, options.key);
  const bool is_plaintext = identity.ok();
  if (!is_plaintext && is_in_login(cluster::key_vault::folder_beside(options.key)))
    identity = load_sealed_login(options);
  const auto folder = context_folder();
  if (!identity || !folder || options.key != *folder / "admin.key" || !is_login_of_server(*folder))
    return identity;
  if (is_plaintext && has_node_key_in_tpm(node_data_folder))
    if (const auto sealed = seal_login_key(options.key, identity->private_key); !sealed)
      warn("the TPM has not sealed the key of this login: " + sealed.failure().message);
  if (unregistered_key_of_init(*folder))
    register_with_own_key(options, *identity);
  return identity;
}

result<void> register_login_of_init(session& caller) {
  const auto folder = context_folder();
  auto key = folder ? unregistered_key_of_init(*folder) : std::nullopt;
  if (!key)
    return {};
  const auto node = first_node_url("127.0.0.1");
  CUSTOS_TRY(const auto answer, caller.ask_node(node, "GET", protocol::key_list_path));
  const auto list = protocol::decode<protocol::key_list>(json::object_in(answer));
  if (!list.is_kept)
    return make_error(errc::unavailable, "the nodes keep no list of accepted keys yet");
  const auto listed = std::ranges::find(list.keys, key->name, &accepted_key::name);
  // A copy on a second server must not take the login away from the first.
  if (listed == list.keys.end() || listed->server.empty()) {
    key->used = runtime::system_clock_source()();
    key->server = runtime::machine_name();
    CUSTOS_CHECK(caller.ask_node(node, "POST", protocol::key_uses_path,
                                 protocol::encode(protocol::key_uses{{*key}})));
  }
  return files::replace_file(*folder / "registered-key", as_bytes(key->key_id), 0644);
}

} // namespace custos::cli
