#pragma once

#include "adapters/crypto/crypto.hpp"

#include <string>

namespace custos::runtime {

/// Reads an unencrypted private key from a PEM file. Fails with errc::malformed if it has none.
result<crypto::key> read_private_key(const std::string& file);

} // namespace custos::runtime
