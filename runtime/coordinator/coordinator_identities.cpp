#include "actors/protocol/client_certificate.hpp"
#include "adapters/files/files.hpp"
#include "runtime/coordinator/coordinator_process.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/identity.hpp"

namespace custos::runtime {

namespace {

/// The coordinator cannot write the file that --client-certificate names.
std::string successor_file(const coordinator_options& options) {
  return options.data_dir + "/undated-client.crt";
}

} // namespace

result<coordinator_identities> load_coordinator_identities(const coordinator_options& options) {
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
  out.anchors = *std::move(read);
  CUSTOS_TRY(out.towards_members, load_identity(options.client_certificate, options.client_key));
  if (options.tls_certificate.empty() != options.tls_key.empty())
    return field_error(errc::invalid_argument,
                       options.tls_key.empty() ? "--tls-key" : "--tls-certificate",
                       "expected both a certificate and its key, or neither");
  if (!options.tls_certificate.empty()) {
    CUSTOS_TRY(out.own, load_identity(options.tls_certificate, options.tls_key));
  } else {
    CUSTOS_TRY(out.own, load_or_make_identity(
                            {options.data_dir, "coordinator", options.name, options.addresses}));
  }
  CUSTOS_TRY(out.signing, load_or_make_identity({options.data_dir, "principal", options.name, {}}));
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

crypto::certificate stored_successor(const coordinator_options& options,
                                     const crypto::certificate& dated) {
  // A file that is missing or damaged is requested from the nodes again.
  const auto pem = read_certificate_file(successor_file(options));
  const auto next = pem ? crypto::certificate_from_pem(as_bytes(*pem)) : pem.failure();
  const bool fits = next && protocol::needs_successor(dated) && crypto::is_undated(*next) &&
                    next->spki_der() == dated.spki_der() && next->subject() == dated.subject() &&
                    next->issuer() == dated.issuer();
  return fits ? *next : crypto::certificate();
}

result<void> store_successor(const coordinator_options& options, const crypto::certificate& next) {
  return files::replace_file(successor_file(options), as_bytes(next.pem()), 0644);
}

result<void> use_stored_successor(const coordinator_options& options,
                                  coordinator_identities& identities) {
  const auto next = stored_successor(options, identities.client_certificate);
  if (!next)
    return {};
  CUSTOS_TRY(auto principal, coordinator::principal_of(options.name, identities.signing, next));
  identities.principal = std::make_shared<const coordinator::own_principal>(std::move(principal));
  identities.client_certificate = next;
  identities.towards_members.certificate_chain_pem = next.pem();
  return {};
}

} // namespace custos::runtime
