#include "adapters/jose/own_signatures.hpp"

namespace custos::jose {

namespace {

/// A node has about as many connections, and a host uses a new token at once.
constexpr std::size_t own_signatures_max = 16384;

std::size_t place_of_signed(const crypto::sha256_digest& digest) {
  return (std::size_t{digest[0]} << 8U | digest[1]) % own_signatures_max;
}

} // namespace

void own_signatures::add(std::string_view jws) {
  const auto digest = crypto::sha256(as_bytes(jws));
  const std::lock_guard guard(mutex_);
  digests_.resize(own_signatures_max);
  digests_[place_of_signed(digest)] = digest;
}

bool own_signatures::contains(std::string_view jws) const {
  const auto digest = crypto::sha256(as_bytes(jws));
  const std::lock_guard guard(mutex_);
  return !digests_.empty() && crypto::equal(digests_[place_of_signed(digest)], digest);
}

} // namespace custos::jose
