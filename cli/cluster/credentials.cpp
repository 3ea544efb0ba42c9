#include "cli/cluster/credentials.hpp"

#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "cluster/store/bootstrap.hpp"

#include <filesystem>

namespace custos::cli {

namespace fs = std::filesystem;

result<void> prepare_folder(const std::string& folder, const std::string& name) {
  auto failed = files::make_folders(folder);
  if (failed)
    return field_error(errc::storage_failure, folder, "the folder cannot be made");
  for (const auto* suffix : {".crt", ".key"})
    if (fs::exists(fs::path(folder) / (name + suffix), failed))
      return field_error(errc::already_exists, folder + "/" + name + suffix,
                         "expected no file: credentials are never overwritten");
  // Found out before anything is issued whose key would be lost.
  const auto probe = folder + "/." + name + ".probe";
  CUSTOS_CHECK(files::write_file(probe, {}, 0600));
  fs::remove(probe, failed);
  return {};
}

result<void> write_credentials(const std::string& folder, const std::string& name,
                               const std::string& certificate, const crypto::secret_bytes& key) {
  CUSTOS_CHECK(files::write_output(folder + "/" + name + ".key", key.reveal_secret(), 0600));
  return files::write_output(folder + "/" + name + ".crt", as_bytes(certificate), 0644);
}

result<void> write_authority(const session& s, const std::string& folder, const std::string& pem) {
  constexpr std::size_t bytes_max = 16U << 20U;
  constexpr std::size_t digits = 8;
  const auto file = folder + "/ca.crt";
  std::error_code absent;
  if (const auto old =
          fs::is_regular_file(file, absent) ? files::read_octet_file(file, bytes_max) : pem;
      old && *old != pem) {
    const auto copy =
        folder + "/ca-" + crypto::hex(crypto::sha256(as_bytes(*old))).substr(0, digits) + ".crt";
    CUSTOS_CHECK(files::write_file(copy, as_bytes(*old), 0644));
    s.warn(file + " had another certificate, which is now in " + copy);
  }
  return files::write_output(file, as_bytes(pem), 0644);
}

result<issued_credentials> issue_credentials(session& s, const std::string& node,
                                             const std::string& name, const std::string& role) {
  CUSTOS_TRY(const auto key, crypto::generate_p256());
  crypto::certificate_request request;
  request.common_name = name;
  CUSTOS_TRY(const auto csr, crypto::make_csr_pem(request, key));
  CUSTOS_TRY(const auto answer, s.ask_node(node, "POST", "/cluster/v1/certificates",
                                           boost::json::object{{"csr", csr}, {"name", name}}));
  CUSTOS_TRY(const auto pem,
             needed_text(answer, "certificate", "the node answered without a certificate"));
  CUSTOS_CHECK(s.ask_node(node, "PUT", "/config/v1/principals/" + segment(name),
                          boost::json::object{{"role", role}}));
  return issued_credentials{pem, cluster::private_key_pem(key)};
}

} // namespace custos::cli
