#pragma once
// Lets a command find out whether the running agent has read the current host.toml.

#include "adapters/crypto/crypto.hpp"
#include "adapters/files/files.hpp"

namespace custos::host {

inline constexpr const char* settings_path = "/etc/custos/host.toml";

/// Returns the digest of that file in hex, or an empty text if it cannot be read.
inline std::string digest_of_settings() {
  constexpr std::size_t settings_bytes_max = 1U << 20U;
  const auto content = files::read_octet_file(settings_path, settings_bytes_max);
  return content ? crypto::hex(crypto::sha256(as_bytes(*content))) : "";
}

} // namespace custos::host
