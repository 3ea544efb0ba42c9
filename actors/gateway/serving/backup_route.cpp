#include "actors/gateway/serving/backup_route.hpp"

#include "adapters/jose/jose.hpp"
#include "adapters/json/json.hpp"

namespace custos::gateway {

namespace {

constexpr std::size_t backup_body_bytes_max = 16U << 10U;
constexpr std::size_t recipient_pem_bytes_max = 4U << 10U;

result<crypto::key> recipient_of(std::string_view text) {
  CUSTOS_TRY(auto body, json::parse_object(text, backup_body_bytes_max));
  CUSTOS_TRY(const auto pem, body.string("recipient", recipient_pem_bytes_max));
  CUSTOS_CHECK(body.finish());
  auto key = crypto::public_key_from_pem(as_bytes(pem));
  if (!key || key->type() != crypto::key_type::p256)
    return field_error(errc::invalid_argument, "/recipient",
                       "expected the public key of the recipient, P-256, in PEM");
  return key;
}

} // namespace

result<backup_recipient> read_backup_recipient(std::string_view body) {
  CUSTOS_TRY(auto key, recipient_of(body));
  CUSTOS_TRY(auto thumbprint, jose::thumbprint(key));
  return backup_recipient{std::move(key), std::move(thumbprint)};
}

http::response backup_answer(std::string file) {
  http::response out;
  out.content_type = "application/octet-stream";
  out.headers.push_back({"Cache-Control", "no-store"});
  out.body = std::move(file);
  return out;
}

} // namespace custos::gateway
