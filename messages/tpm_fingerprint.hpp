#pragma once
// The short form of an endorsement key's digest, which people compare between a host's screen and
// an approval.

#include <cstddef>
#include <string>
#include <string_view>

namespace custos {

/// These are 96 bits, so making another key with a given fingerprint takes about 2^96 attempts.
inline constexpr std::size_t fingerprint_digits = 24;

/// Returns the first digits of the key's SHA-256 in groups of four, such as
/// "3f2a-91c4-07de-b865-1c30-aa94". It is empty if the digest is too short.
inline std::string short_fingerprint(std::string_view digest_in_hex) {
  constexpr std::size_t group_digits = 4;
  std::string out;
  if (digest_in_hex.size() < fingerprint_digits)
    return out;
  for (std::size_t at = 0; at < fingerprint_digits; at += group_digits)
    out.append(at == 0 ? "" : "-").append(digest_in_hex.substr(at, group_digits));
  return out;
}

} // namespace custos
