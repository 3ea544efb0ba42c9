#pragma once
// The digest of a file of any size.

#include "adapters/crypto/crypto.hpp"

namespace custos::crypto {

/// Fails with errc::not_found if the file is not a regular one or cannot be read. The path is the
/// error's field.
result<sha256_digest> sha256_of_file(const std::string& path);

} // namespace custos::crypto
