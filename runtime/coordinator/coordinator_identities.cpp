#include "adapters/crypto/succession.hpp"
#include "adapters/files/files.hpp"
#include "cluster/rekey/coordinator_client.hpp"
#include "cluster/secrets/node_key_environment.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "runtime/coordinator/coordinator_process.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/identity.hpp"

namespace custos::runtime {

result<cluster::key_vault> open_key_vault(const coordinator_options& options) {
  return cluster::key_vault::open(
      cluster::key_vault::folder_beside(options.client_key),
      cluster::node_key_access_of(options.tcti, options.node_key_passphrase_file));
}

result<void> store_shared_identity(const coordinator_options& options,
                                   const cluster::key_vault& vault, const std::string& name,
                                   const http::tls_identity& identity) {
  const auto stem = options.data_dir + "/" + name;
  CUSTOS_CHECK(vault.write(stem + ".key", identity.private_key));
  return files::replace_file(stem + ".crt", as_bytes(identity.certificate_chain_pem), 0644);
}

result<coordinator_identities> load_client_identity(const coordinator_options& options,
                                                    const cluster::key_vault& vault) {
  const std::pair<const char*, const std::string*> needed[] = {
      {"--client-ca", &options.client_ca},
      {"--client-certificate", &options.client_certificate},
      {"--client-key", &options.client_key}};
  for (const auto& [name, value] : needed)
    if (value->empty())
      return field_error(errc::invalid_argument, name, "expected a PEM file");
  CUSTOS_TRY(const auto ca, read_certificate_file(options.client_ca));
  auto read = crypto::certificates_from_pem(as_bytes(ca));
  if (!read)
    return field_error(errc::invalid_argument, options.client_ca, read.failure().message);
  coordinator_identities out;
  CUSTOS_TRY(const auto configured, read_certificate_file(options.client_certificate));
  CUSTOS_TRY(out.towards_members, cluster::load_coordinator_client(options.data_dir, configured,
                                                                   options.client_key, vault));
  const auto chain =
      crypto::certificates_from_pem(as_bytes(out.towards_members.certificate_chain_pem));
  if (!chain)
    return field_error(errc::invalid_argument, options.client_certificate, chain.failure().message);
  out.anchors = crypto::follow_links(*std::move(read), *chain);
  return out;
}

result<coordinator_identities> load_coordinator_identities(const coordinator_options& options,
                                                           const cluster::key_vault& vault) {
  CUSTOS_TRY(auto out, load_client_identity(options, vault));
  const auto load_or_make = [&](const char* file, const std::vector<std::string>& addresses) {
    return load_or_make_identity({options.data_dir, file, options.name, addresses,
                                  std::bind_front(&cluster::key_vault::encode, &vault),
                                  std::bind_front(&cluster::key_vault::decode, &vault)});
  };
  if (options.tls_certificate.empty() != options.tls_key.empty())
    return field_error(errc::invalid_argument,
                       options.tls_key.empty() ? "--tls-key" : "--tls-certificate",
                       "expected both a certificate and its key, or neither");
  if (!options.tls_certificate.empty()) {
    CUSTOS_TRY(out.own, load_identity(options.tls_certificate, options.tls_key));
  } else {
    CUSTOS_TRY(out.own, load_or_make("coordinator", options.addresses));
  }
  CUSTOS_TRY(out.signing, load_or_make("principal", {}));
  const auto former = std::filesystem::path(options.data_dir) / former_signing_key_name;
  if (std::error_code unreadable; std::filesystem::exists(former, unreadable)) {
    CUSTOS_TRY(out.former_signing_key, vault.read(former));
  }
  CUSTOS_TRY(const auto served,
             crypto::certificates_from_pem(as_bytes(out.own.certificate_chain_pem)));
  out.server_certificate = served.front();
  CUSTOS_TRY(const auto shown,
             crypto::certificates_from_pem(as_bytes(out.towards_members.certificate_chain_pem)));
  out.client_certificate = shown.front();
  CUSTOS_TRY(auto principal, coordinator::principal_of(options.name, out.signing, shown.front()));
  out.principal = std::make_shared<const coordinator::own_principal>(std::move(principal));
  return out;
}

} // namespace custos::runtime
