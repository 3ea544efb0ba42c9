#include "actors/integrations/transit/client_record.hpp"

#include "actors/integrations/keyring.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/json/json.hpp"
#include "adapters/octets/fields.hpp"
#include "messages/config.hpp"
#include "messages/config_commands.hpp"

#include <boost/json.hpp>

namespace custos::integrations {

std::string encode_client_record(const client_record& record) {
  const boost::json::object document{{"format", 2},
                                     {"also_open", boost::json::value_from(record.also_open)},
                                     {"provider", record.provider},
                                     {"host_group", record.host_group},
                                     {"token_sha256", crypto::hex(record.token_sha256)}};
  return boost::json::serialize(document) + "\n";
}

result<client_record> decode_client_record(std::string_view text) {
  CUSTOS_TRY(auto o, json::parse_object(text, client_record_bytes_max));
  CUSTOS_TRY(const auto format, o.integer("format", 1, 2));
  client_record out;
  CUSTOS_TRY(out.provider, o.string("provider", object_name_bytes_max));
  CUSTOS_TRY(out.host_group, o.string("host_group", object_name_bytes_max));
  CUSTOS_TRY(out.token_sha256, o.hex("token_sha256", sizeof(crypto::sha256_digest)));
  if (format == 1)
    out.also_open = {registered_key_sources};
  CUSTOS_TRY(const auto sources, o.array("also_open", key_sources_max, true));
  for (const auto& source : sources) {
    CUSTOS_TRY(out.also_open.emplace_back(), source.as_string(client_record_bytes_max));
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

crypto::secret_bytes new_client_token(std::string_view name) {
  constexpr std::size_t token_random_bytes = 32;
  const auto random = crypto::base64url_of(crypto::random_secret(token_random_bytes));
  return concatenate_secret({as_bytes(name), as_bytes("."), random.reveal_secret()});
}

std::string_view client_name_in(std::string_view token) {
  const auto name = token.substr(0, token.rfind('.'));
  return name != token && is_object_name(name) ? name : std::string_view();
}

} // namespace custos::integrations
