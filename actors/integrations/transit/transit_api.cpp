#include "actors/integrations/transit/transit_api.hpp"

#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/json/wiped.hpp"
#include "adapters/octets/octets.hpp"
#include "messages/config_commands.hpp"

#include <algorithm>

namespace custos::integrations {

namespace {

constexpr std::size_t transit_context_chars_max = 64U << 10U;
constexpr std::string_view vault_prefix = "vault:v";

/// One request, after the parts that all operations share have been read.
struct transit_call {
  keyring& keys;
  json::object body;
  bytes purpose;
  boost::json::object& data; ///< The response is built here, in memory that is wiped.
};

error not_base64(std::string_view member) {
  return field_error(errc::invalid_argument, std::string(member), "expected base64 with padding");
}

/// The key's name, the context and the associated data must all be the same to decrypt.
result<bytes> purpose_in(json::object& body, std::string_view key_name) {
  octet_writer out;
  out.part(as_bytes(key_name), 4);
  for (const auto* const member : {"context", "associated_data"}) {
    CUSTOS_TRY(const auto text, body.optional_string(member, transit_context_chars_max));
    const auto decoded = crypto::from_base64(text.value_or(""));
    if (!decoded)
      return not_base64(member);
    out.part(*decoded, 4);
  }
  return out.take();
}

/// Vault re-encrypts its root key only when the version in a ciphertext changes, so each key has
/// its own. Versions do not count up.
std::uint64_t key_version_for(const std::string& key_name) {
  const auto digest = crypto::sha256(as_bytes(key_name));
  return 1 + decode_number(byte_view(digest).first(4)) % INT32_MAX;
}

/// Returns whether the member is missing, or has the value that typed clients send for "not set".
bool is_neutral(json::object& body, const char* member) {
  if (!body.has(member) || body.integer(member, 0, 0) || body.array(member, 0))
    return true;
  if (const auto flag = body.boolean(member))
    return !*flag;
  const auto text = body.string(member, 8);
  return text && (text->empty() || *text == "0" || *text == "false");
}

result<void> add_ciphertext(transit_call& call, const crypto::secret_bytes& value) {
  CUSTOS_TRY(const auto sealed, call.keys.seal(call.purpose, value.reveal_secret()));
  const auto version = key_version_for(sealed.key_name);
  if (const auto current = static_cast<std::int64_t>(version);
      !is_neutral(call.body, "key_version") && !call.body.integer("key_version", current, current))
    return field_error(errc::invalid_argument, "key_version",
                       "expected 0 or " + std::to_string(version) +
                           ", because Custos always encrypts with its current key");
  std::string text(vault_prefix);
  text.append(std::to_string(version)).append(":").append(crypto::base64(sealed.envelope));
  call.data["ciphertext"] = text;
  call.data["key_version"] = version;
  return {};
}

void add_plaintext(transit_call& call, const crypto::secret_bytes& value) {
  call.data["plaintext"] = as_text(crypto::base64_of(value).reveal_secret());
}

result<crypto::secret_bytes> opened_ciphertext(transit_call& call) {
  CUSTOS_TRY(const auto text, call.body.string("ciphertext", transit_body_bytes_max));
  const auto end_of_version = text.find(':', vault_prefix.size());
  if (!text.starts_with(vault_prefix) || end_of_version == std::string::npos)
    return field_error(errc::invalid_argument, "ciphertext", "expected vault:vNUMBER:BASE64");
  const auto sealed = crypto::from_base64(std::string_view(text).substr(end_of_version + 1));
  if (!sealed)
    return not_base64("ciphertext");
  return call.keys.open(call.purpose, *sealed);
}

/// Vault's command line sends every value as a string.
result<std::size_t> data_key_bytes(json::object& body) {
  if (!body.has("bits") || body.integer("bits", 0, 0))
    return std::size_t{32};
  const auto number = body.integer("bits", 0, INT32_MAX);
  const auto text = number ? std::to_string(*number) : body.string("bits", 8);
  for (const std::size_t bits : {128U, 256U, 512U})
    if (text && *text == std::to_string(bits))
      return bits / 8;
  return field_error(errc::invalid_argument, "bits", "expected 128, 256 or 512");
}

result<void> transit_encrypt(transit_call& call) {
  CUSTOS_TRY(auto text, call.body.secret_string("plaintext", transit_body_bytes_max));
  // base64(1) wraps its lines, and Vault accepts that.
  const auto is_line_end = [](std::uint8_t c) { return c == '\n' || c == '\r'; };
  const auto all = text.writable_secret();
  text.shrink(
      static_cast<std::size_t>(std::remove_if(all.begin(), all.end(), is_line_end) - all.begin()));
  const auto value = crypto::secret_from_base64(text);
  if (!value)
    return not_base64("plaintext");
  if (value->size() > transit_value_bytes_max)
    return field_error(errc::too_large, "plaintext",
                       "expected at most 256 KiB; encrypt larger data with a key from datakey");
  return add_ciphertext(call, *value);
}

result<void> transit_decrypt(transit_call& call) {
  CUSTOS_TRY(const auto value, opened_ciphertext(call));
  add_plaintext(call, value);
  return {};
}

result<void> transit_rewrap(transit_call& call) {
  CUSTOS_TRY(const auto value, opened_ciphertext(call));
  return add_ciphertext(call, value);
}

template <bool WithPlaintext>
result<void> transit_data_key(transit_call& call) {
  CUSTOS_TRY(const auto size, data_key_bytes(call.body));
  const auto value = crypto::random_secret(size);
  if constexpr (WithPlaintext)
    add_plaintext(call, value);
  return add_ciphertext(call, value);
}

struct transit_operation {
  std::string_view path; ///< The key's name follows it.
  result<void> (*serve)(transit_call&);
};
constexpr transit_operation transit_operations[] = {
    {"/v1/transit/encrypt/", transit_encrypt},
    {"/v1/transit/decrypt/", transit_decrypt},
    {"/v1/transit/rewrap/", transit_rewrap},
    {"/v1/transit/datakey/plaintext/", transit_data_key<true>},
    {"/v1/transit/datakey/wrapped/", transit_data_key<false>}};

/// Adds the members that each of Vault's responses has beside `data`.
void add_usual_members(boost::json::object& response) {
  auto id = crypto::hex(crypto::random_bytes(16));
  for (const std::size_t at : {8U, 13U, 18U, 23U})
    id.insert(at, "-");
  response["request_id"] = id;
  response["lease_id"] = "";
  response["lease_duration"] = 0;
  response["renewable"] = false;
  response["mount_type"] = "transit";
  for (const auto* const member : {"wrap_info", "warnings", "auth"})
    response[member] = nullptr;
}

/// Refuses the parameters that would change the result. Others are ignored, as in Vault.
result<json::object> read_transit_body(std::string_view text) {
  const bool is_empty = text.empty() || text == "null"; // `vault write -force` sends null.
  CUSTOS_TRY(auto body, json::parse_secret_object(is_empty ? "{}" : text, transit_body_bytes_max));
  for (const auto* const member : {"batch_input", "nonce", "convergent_encryption"})
    if (!is_neutral(body, member))
      return field_error(errc::invalid_argument, member, "Custos does not support this parameter");
  return body;
}

} // namespace

result<crypto::wiped_text> serve_transit(keyring& keys, const http::request& request) {
  const auto* const operation = std::ranges::find_if(
      transit_operations, [&](const auto& one) { return request.path.starts_with(one.path); });
  if (operation == std::end(transit_operations))
    return make_error(errc::not_found, "unsupported path: Custos serves only encrypt, decrypt, "
                                       "rewrap and datakey under /v1/transit");
  if (request.method != "POST" && request.method != "PUT")
    return make_error(errc::method_not_allowed, "expected POST or PUT");
  const auto key_name = std::string_view(request.path).substr(operation->path.size());
  if (!is_object_name(key_name))
    return field_error(errc::invalid_argument, "key name", expected_name);
  CUSTOS_TRY(auto body, read_transit_body(request.body));
  CUSTOS_TRY(auto purpose, purpose_in(body, key_name));
  boost::json::value response(json::wiped_storage());
  transit_call call{keys, std::move(body), std::move(purpose),
                    response.emplace_object()["data"].emplace_object()};
  CUSTOS_CHECK(operation->serve(call));
  add_usual_members(response.get_object());
  return json::wiped_text_of(response);
}

} // namespace custos::integrations
