#include "runtime/program/certificate_file.hpp"

#include "adapters/crypto/bundle.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

result<std::string> read_certificate_file(const std::string& file, std::size_t bytes_max) {
  CUSTOS_TRY(auto saved, files::read_text_file(file, bytes_max));
  const auto all = crypto::certificates_from_bundle(as_bytes(saved));
  if (all)
    return crypto::bundle_pem(*all);
  if (crypto::certificates_from_pem(as_bytes(saved)))
    log_warning("certificate.skipped", {{"file", file}, {"detail", all.failure().message}});
  return saved;
}

} // namespace custos::runtime
