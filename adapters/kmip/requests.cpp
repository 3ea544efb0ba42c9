// Building requests. Order of fields: KMIP 1.4, sections 4, 6 and 7; KMIP 2.1, sections 6, 8 and 9.

#include "adapters/kmip/protocol.hpp"
#include "adapters/text/text.hpp"

#include <algorithm>
#include <cassert>

namespace custos::kmip {

namespace {

template <class... Fs>
struct overloaded : Fs... {
  using Fs::operator()...;
};
template <class... Fs>
overloaded(Fs...) -> overloaded<Fs...>;

result<void> check_identifier(std::string_view text, const char* what) {
  if (text.empty() || text.size() > identifier_bytes_max || text::plain_bytes(text) < text.size())
    return field_error(errc::invalid_argument, what,
                       std::string("KMIP ") + what + ": expected 1 to " +
                           std::to_string(identifier_bytes_max) + " bytes of UTF-8");
  return {};
}

error needs_version(operation o, protocol_version needed, protocol_version have) {
  return make_error(errc::unsupported, "KMIP " + to_string(o) +
                                           " as needed here begins with KMIP " + to_string(needed) +
                                           ", the key server speaks " + to_string(have));
}

void write_version(ttlv_writer& w, protocol_version v) {
  const ttlv_scope scope(w, tag::protocol_version);
  w.integer(tag::protocol_version_major, static_cast<std::int32_t>(v.major));
  w.integer(tag::protocol_version_minor, static_cast<std::int32_t>(v.minor));
}

void write_authentication(ttlv_writer& w, const message_options& options) {
  const ttlv_scope authentication(w, tag::authentication);
  const ttlv_scope credential(w, tag::credential);
  const bool user = !options.username.empty();
  w.enumeration(tag::credential_type,
                user ? credential_type::username_and_password : credential_type::device);
  const ttlv_scope value(w, tag::credential_value);
  const auto device_field = [&](const auto& field) {
    if (const auto found = options.device.find(std::string(field.first));
        found != options.device.end())
      w.text(field.second, found->second);
  };
  // The password stands behind the first field of either.
  if (user)
    w.text(tag::username, options.username);
  else
    device_field(device_fields.front());
  if (options.password)
    w.text(tag::password, as_text(options.password->reveal_secret()));
  if (!user)
    std::for_each(device_fields.begin() + 1, device_fields.end(), device_field);
}

void write_header(ttlv_writer& w, const message_options& options, std::size_t items) {
  const ttlv_scope header(w, tag::request_header);
  write_version(w, options.version);
  w.integer(tag::maximum_response_size, static_cast<std::int32_t>(options.limits.message_bytes));
  if (!options.username.empty() || !options.device.empty())
    write_authentication(w, options);
  if (items > 1)
    w.enumeration(tag::batch_error_continuation_option, batch_error_continuation::proceed);
  w.integer(tag::batch_count, static_cast<std::int32_t>(items));
}

/// Attributes of an object. 1.x: Attribute structures of name and value, in a Template-Attribute
/// unless `bare`. 2.x: under their own tags in an Attributes structure.
class attribute_list {
public:
  attribute_list(ttlv_writer& w, protocol_version version, bool bare = false)
      : w_(w), own_tags_(version.major >= 2) {
    if (own_tags_)
      scope_.emplace(w, tag::attributes);
    else if (!bare)
      scope_.emplace(w, tag::template_attribute);
  }

  template <class Enum>
  void enumeration(tag t, Enum value) {
    put(t, [&](tag as) { w_.enumeration(as, value); });
  }
  void integer(tag t, std::uint32_t value) {
    put(t, [&](tag as) { w_.integer(as, static_cast<std::int32_t>(value)); });
  }
  /// Nothing for the empty name.
  void name(const std::string& text) {
    if (text.empty())
      return;
    put(tag::name, [&](tag as) {
      const ttlv_scope value(w_, as);
      w_.text(tag::name_value, text);
      w_.enumeration(tag::name_type, name_type::uninterpreted_text_string);
    });
  }

private:
  template <class WriteValue>
  void put(tag t, WriteValue write_value) {
    if (own_tags_)
      return write_value(t);
    const ttlv_scope scope(w_, tag::attribute);
    w_.text(tag::attribute_name, to_string(t));
    write_value(tag::attribute_value);
  }

  ttlv_writer& w_;
  bool own_tags_;
  std::optional<ttlv_scope> scope_;
};

/// Which attributes are asked for: by name in 1.x, by tag in 2.x.
void write_asked(ttlv_writer& w, std::span<const tag> attributes, protocol_version version) {
  for (const tag t : attributes)
    if (version.major >= 2)
      w.enumeration(tag::attribute_reference, t);
    else
      w.text(tag::attribute_name, to_string(t));
}

void write_create(ttlv_writer& w, const create_symmetric_key& r, protocol_version version) {
  w.enumeration(tag::object_type, object_type::symmetric_key);
  attribute_list attributes(w, version);
  attributes.enumeration(tag::cryptographic_algorithm, algorithm::aes);
  attributes.integer(tag::cryptographic_length, r.length_bits);
  attributes.integer(tag::cryptographic_usage_mask, r.usage_mask);
  attributes.name(r.name);
}

void write_locate(ttlv_writer& w, const locate& r, protocol_version version) {
  w.integer(tag::maximum_items, located_max);
  attribute_list attributes(w, version, true);
  attributes.enumeration(tag::object_type, object_type::symmetric_key);
  attributes.name(r.name);
}

/// IV Length counts bits, Tag Length bytes (KMIP 1.4, 3.6).
void write_parameters(ttlv_writer& w, bool gcm, bool random_iv) {
  const ttlv_scope parameters(w, tag::cryptographic_parameters);
  w.enumeration(tag::block_cipher_mode, gcm ? block_cipher_mode::gcm : block_cipher_mode::cbc);
  if (!gcm)
    w.enumeration(tag::padding_method, padding_method::pkcs5);
  w.enumeration(tag::cryptographic_algorithm, algorithm::aes);
  if (random_iv)
    w.boolean(tag::random_iv, true);
  if (gcm && random_iv)
    w.integer(tag::iv_length, gcm_iv_bits);
  if (gcm)
    w.integer(tag::tag_length, gcm_tag_bytes);
}

void write_encrypt(ttlv_writer& w, const encrypt_data& r, protocol_version version) {
  const bool gcm = version >= protocol_version{1, 4};
  w.text(tag::unique_identifier, r.unique_identifier);
  write_parameters(w, gcm, true);
  w.octets(tag::data, r.plaintext ? r.plaintext->reveal_secret() : byte_view{});
  if (gcm && !r.aad.empty())
    w.octets(tag::authenticated_encryption_additional_data, r.aad);
}

void write_decrypt(ttlv_writer& w, const decrypt_data& r) {
  w.text(tag::unique_identifier, r.unique_identifier);
  write_parameters(w, r.data.gcm, false);
  w.octets(tag::data, r.data.ciphertext);
  w.octets(tag::iv_counter_nonce, r.data.iv);
  if (!r.data.gcm)
    return;
  if (!r.aad.empty())
    w.octets(tag::authenticated_encryption_additional_data, r.aad);
  w.octets(tag::authenticated_encryption_tag, r.data.tag);
}

constexpr std::array state_only = {tag::state};
constexpr std::array state_and_name = {tag::state, tag::name};

void write_payload(ttlv_writer& w, const request& r, protocol_version version) {
  const ttlv_scope payload(w, tag::request_payload);
  const auto identifier = [&](const auto& x) {
    w.text(tag::unique_identifier, x.unique_identifier);
  };
  std::visit(overloaded{
                 [&](const discover_versions& d) {
                   for (const protocol_version v : d.versions)
                     write_version(w, v);
                 },
                 [&](const query&) {
                   w.enumeration(tag::query_function, query_function::operations);
                   w.enumeration(tag::query_function, query_function::server_information);
                 },
                 [&](const get_state& g) {
                   identifier(g);
                   if (g.with_names)
                     write_asked(w, state_and_name, version);
                   else
                     write_asked(w, state_only, version);
                 },
                 [&](const create_symmetric_key& c) { write_create(w, c, version); },
                 [&](const locate& l) { write_locate(w, l, version); },
                 [&](const encrypt_data& e) { write_encrypt(w, e, version); },
                 [&](const decrypt_data& d) { write_decrypt(w, d); },
                 identifier, // Get, Activate
             },
             r);
}

/// Encrypt and Decrypt begin with 1.2, the fields for GCM's tag and AAD with 1.4.
protocol_version first_version(const request& r) {
  if (std::holds_alternative<discover_versions>(r))
    return {1, 1};
  if (std::holds_alternative<encrypt_data>(r))
    return {1, 2};
  if (const auto* decrypt = std::get_if<decrypt_data>(&r))
    return decrypt->data.gcm ? protocol_version{1, 4} : protocol_version{1, 2};
  return {1, 0};
}

result<void> check_request(const request& r, protocol_version version) {
  const operation o = operation_of(r);
  if (std::find(our_versions.begin(), our_versions.end(), version) == our_versions.end())
    return make_error(errc::unsupported, "KMIP " + to_string(version) + " is not spoken here");
  if (const protocol_version needed = first_version(r); version < needed)
    return needs_version(o, needed, version);
  return std::visit(
      [](const auto& x) -> result<void> {
        // Who creates may leave the name away; who looks for a name may not.
        constexpr bool named = requires {
          x.name;
        };
        if constexpr (named) {
          if (std::is_same_v<std::decay_t<decltype(x)>, locate> || !x.name.empty())
            return check_identifier(x.name, "Name");
        }
        if constexpr (requires { x.unique_identifier; })
          return check_identifier(x.unique_identifier, "Unique Identifier");
        return {};
      },
      r);
}

void write_item(ttlv_writer& w, const request& r, const std::optional<batch_item_id>& id,
                protocol_version version) {
  const ttlv_scope item(w, tag::batch_item);
  w.enumeration(tag::operation, operation_of(r));
  if (id)
    w.octets(tag::unique_batch_item_id, *id);
  write_payload(w, r, version);
}

/// `id_of`: the Unique Batch Item ID of a request by its place, if it gets one.
template <class IdOf>
result<crypto::wiped_bytes> build(std::span<const request> requests, const message_options& options,
                                  IdOf id_of) {
  for (const request& r : requests)
    CUSTOS_CHECK(check_request(r, options.version));
  ttlv_writer w;
  {
    const ttlv_scope message(w, tag::request_message);
    write_header(w, options, requests.size());
    for (std::size_t i = 0; i < requests.size(); ++i)
      write_item(w, requests[i], id_of(i), options.version);
  }
  crypto::wiped_bytes message = w.take();
  if (message.size() > options.limits.message_bytes)
    return make_error(errc::too_large, "the KMIP request is longer than " +
                                           std::to_string(options.limits.message_bytes) + " bytes");
  return message;
}

} // namespace

std::string to_string(protocol_version v) {
  return std::to_string(v.major) + "." + std::to_string(v.minor);
}

operation operation_of(const request& r) {
  return std::visit(overloaded{
                        [](const discover_versions&) { return operation::discover_versions; },
                        [](const query&) { return operation::query; },
                        [](const get_key&) { return operation::get; },
                        [](const get_state&) { return operation::get_attributes; },
                        [](const create_symmetric_key&) { return operation::create; },
                        [](const activate&) { return operation::activate; },
                        [](const encrypt_data&) { return operation::encrypt; },
                        [](const decrypt_data&) { return operation::decrypt; },
                        [](const locate&) { return operation::locate; },
                    },
                    r);
}

bool is_idempotent(const request& r) {
  return !std::holds_alternative<create_symmetric_key>(r) && !std::holds_alternative<activate>(r);
}

result<crypto::wiped_bytes> build_request(const request& r, const message_options& options) {
  return build({&r, 1}, options, [&](std::size_t) { return options.id; });
}

result<crypto::wiped_bytes> build_batch(std::span<const request> requests,
                                        std::span<const batch_item_id> ids,
                                        const message_options& options) {
  assert(!requests.empty() && requests.size() <= batch_items_max && ids.size() == requests.size());
  return build(requests, options, [&](std::size_t i) { return std::optional(ids[i]); });
}

} // namespace custos::kmip
