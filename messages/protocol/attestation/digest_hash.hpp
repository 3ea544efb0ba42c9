#pragma once

#include "adapters/crypto/crypto.hpp"

#include <cstring>

namespace custos::attestation {

/// For tables by SHA-256: any part of a digest is as good a hash as can be had.
struct digest_hash {
  std::size_t operator()(const crypto::sha256_digest& d) const {
    std::size_t h = 0;
    std::memcpy(&h, d.data(), sizeof h);
    return h;
  }
};

} // namespace custos::attestation
