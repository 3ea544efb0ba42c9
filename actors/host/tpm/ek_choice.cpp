#include "actors/host/tpm/ek_choice.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/files/files.hpp"

namespace custos::host {

namespace {

/// Returns the file's content: the kind of the key and the SHA-256 of its certificate.
result<std::string> ek_choice_line(tpm::host_tpm& device, tpm::ek_kind kind) {
  device.choose_ek(kind);
  CUSTOS_TRY(const auto credentials, device.read_ek_credentials());
  return std::string(to_string(kind)) + " " + crypto::hex(crypto::sha256(credentials.certificate)) +
         "\n";
}

} // namespace

result<tpm::ek_kind> remembered_ek(tpm::host_tpm& device, const std::filesystem::path& file) {
  constexpr std::size_t line_bytes_max = 256;
  const auto stored = files::read_text_file(file, line_bytes_max);
  const auto kind = stored ? tpm::ek_kind_of(stored->substr(0, stored->find(' '))) : std::nullopt;
  if (!kind)
    return tpm::ek_kind::automatic;
  CUSTOS_TRY(const auto line, ek_choice_line(device, *kind));
  return line == *stored ? *kind : tpm::ek_kind::automatic;
}

result<tpm::ek_kind> remember_ek(tpm::host_tpm& device, const std::filesystem::path& file) {
  CUSTOS_TRY(const auto kind, device.chosen_ek());
  CUSTOS_TRY(const auto line, ek_choice_line(device, kind));
  CUSTOS_CHECK(files::write_file(file, as_bytes(line), 0600));
  return kind;
}

} // namespace custos::host
