#include "messages/configuration/config_rules.hpp"

#include "adapters/crypto/spki.hpp"
#include "adapters/text/characters.hpp"
#include "messages/configuration/sealed_form.hpp"

#include <algorithm>

namespace custos::cluster::codec {

result<crypto::certificate> read_certificate(const std::string& pem) {
  auto all = crypto::certificates_from_pem(as_bytes(pem), certificates_per_object_max);
  if (!all)
    return bad("", "one PEM certificate: " + all.failure().message);
  if (all->size() != 1)
    return bad("", "one PEM certificate, not several");
  return std::move(all->front());
}

bool is_spelled_with(std::string_view marks, std::string_view given) {
  return std::all_of(given.begin(), given.end(), [marks](char c) {
    return custos::text::is_letter_or_digit(c) || marks.find(c) != std::string_view::npos;
  });
}

result<bytes> hex::parse(const std::string& given) {
  return crypto::from_hex(given);
}

result<bytes> digest::parse(const std::string& given) const {
  auto out = crypto::from_hex(given);
  if (!out || out->size() != octets)
    return bad("", std::to_string(2 * octets) + " hex digits");
  return out;
}

result<bytes> certificate_pem::parse(const std::string& given) {
  CUSTOS_TRY(const auto certificate, read_certificate(given));
  return certificate.der();
}

std::string certificate_pem::print(const bytes& der) {
  return crypto::pem_of("CERTIFICATE", der);
}

result<bytes> public_key_pem::parse(const std::string& given) {
  const auto key = crypto::public_key_from_pem(as_bytes(given));
  if (!key)
    return bad("", "a PEM public key: " + key.failure().message);
  return key->spki_der();
}

std::string public_key_pem::print(const bytes& spki) {
  const auto key = crypto::public_key_from_spki(spki);
  return key ? key->public_pem() : std::string();
}

result<void> sealed::read(json::object& o, std::string_view name, bytes& out) {
  CUSTOS_TRY(out, o.base64url(name, sealed_bytes_max));
  if (out.size() <= sealed_overhead_bytes || !data_key_of(out))
    return bad(o.path() + "/" + std::string(name), "a value sealed by a node of this cluster");
  return {};
}

} // namespace custos::cluster::codec
