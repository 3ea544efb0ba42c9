#pragma once
// Numbers of KMIP (KMIP 1.4, 9.1.3; 2.1, 11): the tags and enumerations that Custos works with.
// Any other number is legal and passes through. Names for people: names.hpp.

#include <cstdint>
#include <string>
#include <string_view>

namespace custos::kmip {

/// A tag: three bytes, the first 42 (specification) or 54 (extension).
enum class tag : std::uint32_t {
  asynchronous_correlation_value = 0x420006,
  attribute = 0x420008,
  attribute_name = 0x42000A,
  attribute_value = 0x42000B,
  authentication = 0x42000C,
  batch_count = 0x42000D,
  batch_error_continuation_option = 0x42000E,
  batch_item = 0x42000F,
  block_cipher_mode = 0x420011,
  credential = 0x420023,
  credential_type = 0x420024,
  credential_value = 0x420025,
  cryptographic_algorithm = 0x420028,
  cryptographic_length = 0x42002A,
  cryptographic_parameters = 0x42002B,
  cryptographic_usage_mask = 0x42002C,
  initial_date = 0x420039,
  iv_counter_nonce = 0x42003D,
  key = 0x42003F,
  key_block = 0x420040,
  key_compression_type = 0x420041,
  key_format_type = 0x420042,
  key_material = 0x420043,
  key_value = 0x420045,
  key_wrapping_data = 0x420046,
  lease_time = 0x420049,
  maximum_items = 0x42004F,
  maximum_response_size = 0x420050,
  name = 0x420053,
  name_type = 0x420054,
  name_value = 0x420055,
  object_type = 0x420057,
  operation = 0x42005C,
  padding_method = 0x42005F,
  protocol_version = 0x420069,
  protocol_version_major = 0x42006A,
  protocol_version_minor = 0x42006B,
  query_function = 0x420074,
  request_header = 0x420077,
  request_message = 0x420078,
  request_payload = 0x420079,
  response_header = 0x42007A,
  response_message = 0x42007B,
  response_payload = 0x42007C,
  result_message = 0x42007D,
  result_reason = 0x42007E,
  result_status = 0x42007F,
  revocation_reason = 0x420081,
  revocation_reason_code = 0x420082,
  state = 0x42008D,
  symmetric_key = 0x42008F,
  template_attribute = 0x420091,
  time_stamp = 0x420092,
  unique_batch_item_id = 0x420093,
  unique_identifier = 0x420094,
  usage_limits_count = 0x420096,
  username = 0x420099,
  vendor_identification = 0x42009D,
  password = 0x4200A1,
  device_identifier = 0x4200A2,
  machine_identifier = 0x4200A9,
  media_identifier = 0x4200AA,
  network_identifier = 0x4200AB,
  device_serial_number = 0x4200B0,
  data = 0x4200C2,
  random_iv = 0x4200C5,
  iv_length = 0x4200CD,
  tag_length = 0x4200CE,
  authenticated_encryption_additional_data = 0x4200FE,
  authenticated_encryption_tag = 0x4200FF,
  client_correlation_value = 0x420105,
  attributes = 0x420125,
  attribute_reference = 0x42013B,
};

enum class operation : std::uint32_t {
  create = 0x01,
  register_object = 0x03,
  locate = 0x08,
  get = 0x0A,
  get_attributes = 0x0B,
  activate = 0x12,
  revoke = 0x13,
  destroy = 0x14,
  query = 0x18,
  discover_versions = 0x1E,
  encrypt = 0x1F,
  decrypt = 0x20,
  mac = 0x23,
};

/// none: the failure came without a reason. From 0x19 on: KMIP 2.x.
enum class result_reason : std::uint32_t {
  none = 0,
  item_not_found = 0x01,
  response_too_large = 0x02,
  authentication_not_successful = 0x03,
  invalid_message = 0x04,
  operation_not_supported = 0x05,
  invalid_field = 0x07,
  feature_not_supported = 0x08,
  cryptographic_failure = 0x0A,
  illegal_operation = 0x0B,
  permission_denied = 0x0C,
  object_archived = 0x0D,
  key_format_type_not_supported = 0x10,
  key_compression_type_not_supported = 0x11,
  key_value_not_present = 0x13,
  sensitive = 0x16,
  not_extractable = 0x17,
  object_already_exists = 0x18,
  unsupported_attribute = 0x1F,
  codec_error = 0x26,
  incompatible_cryptographic_usage_mask = 0x29,
  internal_server_error = 0x2A,
  key_wrap_type_not_supported = 0x32,
  non_unique_name_attribute = 0x35,
  object_destroyed = 0x36,
  object_not_found = 0x37,
  not_authorised = 0x39,
  server_limit_exceeded = 0x3A,
  unsupported_cryptographic_parameters = 0x3E,
  unsupported_protocol_version = 0x3F,
  wrong_key_lifecycle_state = 0x43,
  general_failure = 0x100,
};

enum class state : std::uint32_t {
  pre_active = 0x01,
  active = 0x02,
  deactivated = 0x03,
  compromised = 0x04,
  destroyed = 0x05,
  destroyed_compromised = 0x06,
};

/// KMIP 1.4, 9.1.1.2.
enum class item_type : std::uint8_t {
  structure = 0x01,
  integer,
  long_integer,
  big_integer,
  enumeration,
  boolean,
  text_string,
  byte_string,
  date_time,
  interval,
  date_time_extended, ///< KMIP 2.0
};

enum class result_status : std::uint32_t { success, operation_failed, operation_pending, undone };
enum class object_type : std::uint32_t { symmetric_key = 2, secret_data = 7 };
enum class algorithm : std::uint32_t { aes = 3 };
enum class key_format : std::uint32_t { raw = 1, transparent_symmetric_key = 7 };
enum class block_cipher_mode : std::uint32_t { cbc = 1, gcm = 9 };
enum class padding_method : std::uint32_t { none = 1, pkcs5 = 3 };
enum class credential_type : std::uint32_t { username_and_password = 1, device = 2 };
enum class name_type : std::uint32_t { uninterpreted_text_string = 1 };
enum class query_function : std::uint32_t { operations = 1, objects, server_information };
enum class batch_error_continuation : std::uint32_t { proceed = 1, stop, undo };
/// Bits of the Cryptographic Usage Mask.
inline constexpr std::uint32_t usage_encrypt = 0x04;
inline constexpr std::uint32_t usage_decrypt = 0x08;

/// The name in the specification, or the number in hexadecimal if it has none here.
std::string to_string(tag t);
std::string to_string(operation o);
std::string to_string(result_reason r);
std::string to_string(state s);
std::string_view to_string(item_type t);

} // namespace custos::kmip
