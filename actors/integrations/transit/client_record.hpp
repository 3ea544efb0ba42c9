#pragma once
// The record of a program that may call the transit API. It holds no secret.

#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

namespace custos::integrations {

inline constexpr std::size_t client_record_bytes_max = 32768;
inline constexpr std::size_t key_sources_max = 64;

struct client_record {
  std::string provider;
  std::string host_group; ///< If it is empty, the program's keys belong to the host.
  bytes token_sha256;
  std::vector<std::string> also_open = {}; ///< As in keyring_settings.
};

/// Returns the content of the record's file.
std::string encode_client_record(const client_record& record);
/// Reads such a file. Errors name the member.
result<client_record> decode_client_record(std::string_view text);

/// Returns a random token that begins with the program's name.
crypto::secret_bytes new_client_token(std::string_view name);
/// Returns the unverified name in a token, or an empty text if it has no valid one.
std::string_view client_name_in(std::string_view token);

} // namespace custos::integrations
