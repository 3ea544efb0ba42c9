#include "runtime/coordinator/coordinator_process.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/identity.hpp"

namespace custos::runtime {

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
  const auto now = system_clock_source()();
  if (!options.tls_certificate.empty()) {
    CUSTOS_TRY(out.own, load_identity(options.tls_certificate, options.tls_key));
  } else {
    CUSTOS_TRY(out.own,
               load_or_make_identity(
                   {options.data_dir, "coordinator", options.name, options.addresses}, now));
  }
  CUSTOS_TRY(out.signing,
             load_or_make_identity({options.data_dir, "principal", options.name, {}}, now));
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
