#include "actors/integrations/kubernetes/kms_service.hpp"

#include "messages/protocol/keyprovider/register/embedded_keys.hpp"

#include <protozero/pbf_reader.hpp>

namespace custos::integrations {

namespace {

constexpr std::string_view kms_path = "/v2.KeyManagementService/";
/// Seeds have 32 bytes. This limit keeps envelopes within the 1,024 bytes that Kubernetes allows.
constexpr std::size_t kms_seed_bytes_max = 128;
constexpr auto kms_bytes_field = protozero::pbf_wire_type::length_delimited;

/// EncryptRequest and DecryptRequest begin with the same two fields.
struct kms_request {
  byte_view value;
  std::string_view uid;
};

result<kms_request> read_kms_request(byte_view message) try {
  kms_request out;
  for (protozero::pbf_reader in(as_text(message).data(), message.size()); in.next();) {
    if (!in.has_wire_type(kms_bytes_field)) {
      in.skip();
      continue;
    }
    const auto field = in.tag();
    const auto view = in.get_view();
    if (field == 1)
      out.value = as_bytes(std::string_view(view.data(), view.size()));
    else if (field == 2)
      out.uid = {view.data(), view.size()};
  }
  return out;
} catch (const protozero::exception&) {
  return make_error(errc::malformed, "the request is not a valid protobuf message");
}

/// All fields of the responses are strings or bytes, numbered from 1.
crypto::wiped_bytes kms_response(std::initializer_list<byte_view> fields) {
  crypto::wiped_bytes out;
  std::uint32_t number = 0;
  for (const auto field : fields) {
    protozero::write_varint(std::back_inserter(out),
                            protozero::tag_and_type(++number, kms_bytes_field));
    protozero::write_varint(std::back_inserter(out), field.size());
    out.insert(out.end(), field.begin(), field.end());
  }
  return out;
}

} // namespace

kms_service::kms_service(kms_dependencies given)
    : given_(std::move(given)),
      keys_({given_.provider, given_.host_group,
             std::string(keyprovider::kubernetes_context_prefix) + "secrets", kms_cache_s,
             given_.also_open},
            given_.agent, given_.now) {}

result<crypto::wiped_bytes> kms_service::serve(std::string_view path, byte_view request) {
  const auto method = path.starts_with(kms_path) ? path.substr(kms_path.size()) : "";
  if (method == "Status")
    return status();
  if (method != "Encrypt" && method != "Decrypt")
    return make_error(errc::unsupported, "this plug-in serves only KMS v2; set apiVersion: v2 for "
                                         "it in the EncryptionConfiguration");
  CUSTOS_TRY(const auto read, read_kms_request(request));
  auto response = method == "Encrypt" ? encrypt(read.value) : decrypt(read.value);
  given_.log_call(method, read.uid, response ? nullptr : &response.failure());
  return response;
}

result<std::string> kms_service::check() {
  auto outcome = [this]() -> result<std::string> {
    if (const auto now = given_.now(); now >= next_key_check_) {
      CUSTOS_CHECK(keys_.seal({}, {}));
      next_key_check_ = now + kms_key_check_s;
    }
    CUSTOS_TRY(const auto key_name, keys_.key_name());
    return key_id_for(key_name);
  }();
  set_status(outcome);
  return outcome;
}

result<crypto::wiped_bytes> kms_service::status() {
  const std::lock_guard guard(mutex_);
  if (!key_id_)
    return key_id_.failure();
  return kms_response({as_bytes("v2"), as_bytes("ok"), as_bytes(*key_id_)});
}

result<crypto::wiped_bytes> kms_service::encrypt(byte_view seed) {
  if (seed.empty() || seed.size() > kms_seed_bytes_max)
    return make_error(errc::invalid_argument,
                      "expected a plaintext of 1 to 128 bytes, not " + std::to_string(seed.size()));
  CUSTOS_TRY(const auto sealed, keys_.seal({}, seed));
  const auto key_id = key_id_for(sealed.key_name);
  set_status(key_id); // The API server discards the seed until Status reports the same ID.
  return kms_response({sealed.envelope, as_bytes(key_id)});
}

result<crypto::wiped_bytes> kms_service::decrypt(byte_view sealed) {
  CUSTOS_TRY(const auto seed, keys_.open({}, sealed));
  return kms_response({seed.reveal_secret()});
}

/// The group is part of the ID, so that Kubernetes re-encrypts its data after a change of group.
std::string kms_service::key_id_for(const std::string& key_name) const {
  auto out = given_.provider;
  return out.append("/").append(given_.host_group).append("/").append(key_name);
}

void kms_service::set_status(result<std::string> key_id) {
  const std::lock_guard guard(mutex_);
  key_id_ = std::move(key_id);
}

} // namespace custos::integrations
