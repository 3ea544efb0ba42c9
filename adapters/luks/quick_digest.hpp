#pragma once
// cryptsetup checks a volume key against a digest that takes an eighth of a second by default, each
// time that it opens a key slot. A volume key is random, so a quick digest protects it as well.

#include "messages/bytes.hpp"
#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <string>
#include <string_view>

namespace custos::luks {

inline constexpr std::size_t quick_digest_bytes = 32;

/// Returns the quick digest of a volume's key.
result<bytes> quick_digest_of(const crypto::secret_bytes& volume_key, const std::string& uuid);

/// Writes `metadata` into the file `copy`, which has a copy of that header, with the quick digest
/// in place of that of the data. Never use this on a volume itself, because the write is not
/// atomic. Fails if the metadata cannot be read or does not fit, or if the file cannot be written.
result<void> write_quick_digest(const std::string& copy, std::string_view metadata,
                                const std::string& uuid, byte_view digest);

} // namespace custos::luks
