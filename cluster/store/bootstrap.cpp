#include "cluster/store/bootstrap.hpp"

#include "adapters/crypto/succession.hpp"
#include "adapters/crypto/undated.hpp"
#include "cluster/config/command_codec.hpp"
#include "cluster/config/common_version.hpp"
#include "cluster/config/config_storage.hpp"
#include "cluster/config/key_list_writes.hpp"
#include "messages/protocol/key_list.hpp"

#include <algorithm>
#include <ctime>

namespace custos::cluster {

namespace {

constexpr std::size_t pem_line_characters = 64; // RFC 7468, 2
constexpr std::string_view left_prefix = "left-command/";
constexpr std::size_t left_id_bytes = 16;

std::string left_key(const std::string& operation_id) {
  return std::string(left_prefix) + operation_id;
}

result<crypto::key> key_of_csr(const client_request& request) {
  const auto csr = crypto::read_csr_pem(as_bytes(request.csr_pem));
  if (!csr)
    return field_error(csr.failure().code, "csr", csr.failure().message);
  if (!csr->common_name.empty() && csr->common_name != request.name)
    return field_error(errc::invalid_argument, "csr",
                       "expected the common name \"" + request.name + "\" or none");
  return csr->public_key;
}

std::string default_issuer(const init_options& options) {
  if (!options.dns_names.empty())
    return "https://" + options.dns_names.front();
  const auto& ip = options.ip_addresses.front();
  return "https://" + (ip.find(':') == std::string::npos ? ip : "[" + ip + "]");
}

} // namespace

crypto::secret_bytes private_key_pem(const crypto::key& key) {
  constexpr std::string_view begin = "-----BEGIN PRIVATE KEY-----\n";
  constexpr std::string_view end = "-----END PRIVATE KEY-----\n";
  auto text = crypto::base64(key.pkcs8_der().reveal_secret());
  const auto lines = (text.size() + pem_line_characters - 1) / pem_line_characters;
  crypto::secret_bytes out(begin.size() + text.size() + lines + end.size());
  auto* p = std::copy(begin.begin(), begin.end(), out.writable_secret().data());
  for (std::size_t at = 0; at < text.size(); at += pem_line_characters) {
    const auto size = std::min(pem_line_characters, text.size() - at);
    p = std::copy_n(text.data() + at, size, p);
    *p++ = '\n';
  }
  std::copy(end.begin(), end.end(), p);
  crypto::wipe(text.data(), text.size());
  return out;
}

result<std::string> certify_client(const cluster_keys& keys, const std::string& name,
                                   std::int64_t generation, const crypto::key& key,
                                   std::int64_t offline_at) {
  auto wanted = crypto::undated_request();
  wanted.common_name = name;
  wanted.organization = protocol::organization_of(generation, offline_at);
  wanted.client_auth = true;
  CUSTOS_TRY(const auto issued,
             crypto::issue_certificate(wanted, key, keys.ca_key, &keys.ca_certificate));
  return issued.pem() + crypto::pem_of_all(keys.ca_links);
}

result<client_credentials> issue_client_certificate(const cluster_keys& keys,
                                                    const client_request& request) {
  CUSTOS_CHECK(check_object_name(object_kind::principal, request.name));
  client_credentials out;
  crypto::key key;
  if (request.csr_pem.empty()) {
    CUSTOS_TRY(key, crypto::generate_p256());
    out.private_key_pem = private_key_pem(key);
  } else {
    CUSTOS_TRY(key, key_of_csr(request));
  }
  CUSTOS_TRY(out.certificate_pem,
             certify_client(keys, request.name, request.generation, key, request.offline_at));
  out.ca_pem = keys.ca_certificate.pem();
  return out;
}

result<accepted_key> entry_for_credentials(const client_credentials& issued, std::string_view by,
                                           std::string server) {
  CUSTOS_TRY(const auto certificate,
             crypto::certificate_from_pem(as_bytes(issued.certificate_pem)));
  auto out = protocol::entry_for_new(certificate, by, std::time(nullptr));
  out.server = std::move(server);
  return out;
}

result<client_credentials> issue_offline(node_store& node, const client_request& request,
                                         std::string_view by, std::string server) {
  CUSTOS_TRY(auto issued, issue_client_certificate(*node.keys(), request));
  CUSTOS_TRY(const auto key, entry_for_credentials(issued, by, std::move(server)));
  CUSTOS_CHECK(leave_command(node, accept_key_command(key)));
  return issued;
}

config_command principal_command(std::string name, role may, std::string actor) {
  auto document = write_object(principal{name, may});
  return {.kind = object_kind::principal,
          .name = std::move(name),
          .document = std::move(document),
          .actor = std::move(actor)};
}

config_command erase_token_key_command(std::string name) {
  return {.action = config_action::erase,
          .kind = object_kind::token_key,
          .name = std::move(name),
          .document = {},
          .actor = "cluster"};
}

result<initialized> init_cluster(const init_options& options) {
  const node_request node{options.node_name, options.dns_names, options.ip_addresses,
                          options.cluster_address};
  CUSTOS_CHECK(check_node_request(node));
  CUSTOS_TRY(const auto keys, generate_cluster_keys(options.cluster_name,
                                                    options.issuer.empty() ? default_issuer(options)
                                                                           : options.issuer));
  CUSTOS_TRY(const auto identity, make_node_identity(keys, node));
  CUSTOS_TRY(auto administrator,
             issue_client_certificate(keys, {std::string(first_administrator), {}}));
  CUSTOS_TRY(const auto key, entry_for_credentials(administrator, "init",
                                                   options.stores_login ? options.node_name : ""));
  const key_policy policy{.closed = true};
  attestation_settings settings;
  settings.open_enrolment = false;
  config_state state;
  for (const auto& command :
       {principal_command(std::string(first_administrator), role::administrator, "init"),
        raise_to(cluster_version_newest), accept_key_command(key),
        config_command{.kind = object_kind::key_policy,
        .name = policy.name,
        .document = write_object(policy),
        .actor = "init"},
        config_command{.kind = object_kind::settings,
        .name = "settings",
        .document = write_object(settings),
        .actor = "init"}}) {
    CUSTOS_TRY(const auto change, state.plan(command));
    state.commit(change);
  }
  CUSTOS_TRY(const auto address, replica::parse_link_address(cluster_address_of(node)));
  CUSTOS_CHECK(create_node_store(options.data_dir,
                                 {keys, first_data_key_ring(), identity, &state, address},
                                 options.node_key));
  return initialized{keys.cluster_id, std::move(administrator)};
}

result<void> leave_command(node_store& node, config_command command) {
  command.operation_id = "left-" + crypto::hex(crypto::random_bytes(left_id_bytes));
  CUSTOS_CHECK(check_replicable(command));
  rocksdb::write_batch batch;
  batch.put(left_key(command.operation_id), encode(replicated_command{command, 0}));
  return node.store()->write(batch);
}

result<std::vector<config_command>> left_commands(const node_store& node) {
  CUSTOS_TRY(const auto found, node.store()->scan(left_prefix));
  std::vector<config_command> out;
  for (const auto& entry : found) {
    CUSTOS_TRY(auto command, decode_replicated_command(entry.value));
    out.push_back(std::move(command.command));
  }
  return out;
}

result<void> forget_left_command(node_store& node, const std::string& operation_id) {
  rocksdb::write_batch batch;
  batch.erase(left_key(operation_id));
  return node.store()->write(batch);
}

result<node_identity> renewed_identity(const node_store& node) {
  const auto present = node.identity();
  return make_node_identity(*node.keys(), {present.name, present.certificate.dns_names(),
                                           present.certificate.ip_addresses()});
}

result<config_ptr> stored_configuration(const node_store& node) {
  CUSTOS_TRY(const auto state, load_state(*node.store()));
  return state.snapshot();
}

} // namespace custos::cluster
