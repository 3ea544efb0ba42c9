#pragma once
// A list of hosts and their endorsement keys, as a spreadsheet writes it: one host a line, its id
// and the SHA-256 of the key's SubjectPublicKeyInfo, separated by comma, semicolon or tab. Pure.

#include "messages/error.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace custos::cli {

/// A host for each machine of the largest fleet, in the two octets a character that some write.
inline constexpr std::size_t host_list_bytes_max = 64U << 20U;

struct listed_host {
  std::string host;
  std::string ek_spki_sha256; ///< hex
  std::size_t line = 0;
};

/// In its order, each host once. Quotes, a heading, a byte order mark, UTF-16, empty lines and
/// further columns are understood. A host or key that is there twice with different partners is an
/// error, as is a line that does not read; errors name file and line.
result<std::vector<listed_host>> read_host_list(const std::string& file, std::string text);

} // namespace custos::cli
