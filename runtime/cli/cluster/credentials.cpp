#include "runtime/cli/cluster/credentials.hpp"

#include "adapters/files/files.hpp"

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
  CUSTOS_CHECK(files::write_file(folder + "/" + name + ".key", key.reveal_secret(), 0600));
  return files::write_file(folder + "/" + name + ".crt", as_bytes(certificate), 0644);
}

} // namespace custos::cli
