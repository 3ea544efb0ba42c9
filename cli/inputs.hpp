#pragma once
// Input files and lists that several commands take. Errors name the file or the flag:
// errc::not_found, too_large, malformed, invalid_argument.

#include "adapters/crypto/crypto.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/eventlog/eventlog.hpp"
#include "messages/attestation.hpp"

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace custos::cli {

inline constexpr std::size_t log_bytes_max = std::size_t{2} << 20;
inline constexpr std::size_t small_file_bytes_max = std::size_t{64} << 10;

/// A whole text in UTF-8, however it was saved; "-" is standard input.
result<std::string> read_text(const std::string& file, std::size_t bytes_max);

/// A whole file, octet by octet.
result<bytes> read_octets(const std::string& file, std::size_t bytes_max);

/// "0-9,14" as a mask; the empty text is none.
result<std::uint32_t> pcr_mask(const std::string& flag, std::string_view text);
/// A mask as such a text.
std::string pcr_text(std::uint32_t mask);

/// {"sha256": {"0": "<hex>"}}, by itself or as member "pcrs" or "banks".
result<std::vector<pcr_value>> read_pcr_values(const std::string& file);

/// PEM: a public key, or the certificate of one.
result<crypto::key> read_public_key(const std::string& file);
/// All certificates of PEM files.
result<std::vector<crypto::certificate>> read_certificates(const std::vector<std::string>& files);

/// What does not read is said to be wrong in that file.
error in_file(const std::string& file, error e);

} // namespace custos::cli
