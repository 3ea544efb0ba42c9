#include "runtime/program/identity.hpp"

#include "adapters/crypto/undated.hpp"
#include "adapters/files/files.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/machine_name.hpp"

namespace custos::runtime {

result<http::tls_identity> make_identity(const std::string& name,
                                         const std::vector<std::string>& addresses) {
  CUSTOS_TRY(auto key, crypto::generate_p256());
  auto request = crypto::undated_request();
  request.common_name = name.substr(0, crypto::common_name_chars_max);
  // Clients find a trusted certificate by its subject, so two with one subject cannot share a file.
  constexpr std::size_t key_digits = 16;
  request.organization =
      "Custos " + crypto::hex(crypto::sha256(key.spki_der())).substr(0, key_digits);
  request.server_auth = true;
  sort_addresses(addresses, request.dns_names, request.ip_addresses);
  CUSTOS_TRY(const auto certificate, crypto::issue_certificate(request, key, key, nullptr));
  return http::tls_identity{certificate.pem(), key};
}

result<http::tls_identity> load_or_make_identity(const identity_request& r) {
  const auto certificate_file = r.data_dir + "/" + r.file + ".crt";
  const auto key_file = r.data_dir + "/" + r.file + ".key";
  auto kept = files::read_text_file(certificate_file, files::pem_file_bytes_max);
  if (kept) {
    CUSTOS_TRY(auto der, files::read_octet_file(key_file, files::pem_file_bytes_max));
    auto key = r.decode(as_bytes(der));
    crypto::wipe(der.data(), der.size());
    if (!key)
      return field_error(errc::corrupted, key_file, key.failure().message);
    return http::tls_identity{*std::move(kept), *std::move(key)};
  }
  CUSTOS_TRY(auto made, make_identity(r.name, r.addresses));
  CUSTOS_TRY(const auto stored, r.encode(made.private_key));
  CUSTOS_CHECK(files::write_file(key_file, stored.reveal_secret(), 0600));
  CUSTOS_CHECK(files::write_file(certificate_file, as_bytes(made.certificate_chain_pem), 0644));
  return made;
}

result<http::tls_identity> load_identity(const std::string& certificate_file,
                                         const std::string& key_file) {
  CUSTOS_TRY(auto chain, read_certificate_file(certificate_file));
  if (auto read = crypto::certificates_from_pem(as_bytes(chain)); !read)
    return field_error(errc::invalid_argument, certificate_file, read.failure().message);
  CUSTOS_TRY(auto pem, files::read_text_file(key_file, files::pem_file_bytes_max));
  auto key = crypto::private_key_from_pem(as_bytes(pem));
  crypto::wipe(pem.data(), pem.size());
  if (!key)
    return field_error(errc::invalid_argument, key_file, key.failure().message);
  return http::tls_identity{std::move(chain), *std::move(key)};
}

} // namespace custos::runtime
