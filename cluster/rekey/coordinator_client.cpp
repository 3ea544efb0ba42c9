#include "cluster/rekey/coordinator_client.hpp"

#include "adapters/crypto/succession.hpp"
#include "adapters/files/files.hpp"

namespace custos::cluster {

std::int64_t rekey_number_of_chain(const std::string& pem) {
  const auto chain = crypto::certificates_from_pem(as_bytes(pem));
  return chain && chain->size() > 1 ? crypto::rekey_number((*chain)[1]) : 0;
}

result<http::tls_identity> load_coordinator_client(const std::filesystem::path& data_dir,
                                                   std::string configured_pem,
                                                   const std::string& configured_key,
                                                   const key_vault& vault) {
  const auto file = data_dir / rekeyed_certificate_name;
  if (std::error_code unreadable; std::filesystem::exists(file, unreadable)) {
    CUSTOS_TRY(auto pem, files::read_text_file(file, files::pem_file_bytes_max));
    if (rekey_number_of_chain(pem) > rekey_number_of_chain(configured_pem)) {
      CUSTOS_TRY(auto key, vault.read(data_dir / rekeyed_key_name));
      return http::tls_identity{std::move(pem), std::move(key)};
    }
  }
  CUSTOS_TRY(auto key, vault.read(configured_key));
  return http::tls_identity{std::move(configured_pem), std::move(key)};
}

} // namespace custos::cluster
