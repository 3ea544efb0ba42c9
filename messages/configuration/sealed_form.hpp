#pragma once
// The outer form of a sealed value, which can be checked without a key. cluster/secrets/sealing.hpp
// seals and opens.

#include "messages/bytes.hpp"

#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace custos::cluster {

inline constexpr std::size_t data_key_id_bytes = 4;
inline constexpr std::uint8_t sealed_version = 2;
inline constexpr std::size_t sealed_nonce_bytes = 12;
inline constexpr std::size_t sealed_tag_bytes = 16;
inline constexpr std::size_t sealed_overhead_bytes =
    1 + data_key_id_bytes + sealed_nonce_bytes + sealed_tag_bytes;

/// Names a data key: the first octets of SHA-256("custos-data-key" || key).
using data_key_id = std::array<std::uint8_t, data_key_id_bytes>;
/// 8 hex digits, lower case: the name of the key's object in the configuration.
std::string text_of(const data_key_id& id);
std::optional<data_key_id> data_key_id_of(std::string_view text);
/// Under which key a value is sealed; nothing if it has not the form of a sealed value.
std::optional<data_key_id> data_key_of(byte_view sealed);

} // namespace custos::cluster
