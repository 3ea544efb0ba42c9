#pragma once
// The listed endorsement keys by their digests. A fleet may list 100,000 keys and add one for each
// new host, so an index takes over the work of the one before for the keys that have not changed.
//
// An index is immutable, and any thread may use it.

#include "adapters/crypto/crypto.hpp"
#include "messages/config.hpp"

#include <array>
#include <memory>
#include <vector>

namespace custos::attestation {

class listed_keys {
public:
  using key_index = decltype(config_snapshot::endorsement_keys);

  /// `before` may be null, or the index of any other configuration.
  listed_keys(const key_index& from, const listed_keys* before);

  [[nodiscard]] bool is_of(const key_index& keys) const { return source_.same_as(keys); }
  /// Returns null if the key is not listed. If it is listed under several names, this returns the
  /// first by name that has a certificate, or else the first by name.
  [[nodiscard]] const endorsement_key* find(const crypto::sha256_digest& spki_sha256) const;
  /// Returns how many keys the constructor has read, in the new and the earlier configuration.
  [[nodiscard]] std::size_t keys_read() const { return keys_read_; }

private:
  using slot = const std::shared_ptr<const endorsement_key>*;
  /// The keys of one shard of the configuration. Snapshots share the shards that a change has not
  /// touched, so the addresses of a shard's first and last entry identify it.
  struct shard {
    slot first = nullptr, last = nullptr;
    const std::string* last_name = nullptr;
    std::vector<const endorsement_key*> keys; ///< These are sorted by address.
  };
  struct entry {
    std::uint32_t tag = 0; ///< These bytes of the digest spare most visits to the key.
    const endorsement_key* key = nullptr;
  };
  using bucket = std::vector<entry>;
  using changed_buckets = std::array<std::shared_ptr<bucket>, host_shards>;

  /// Reads the shard that begins at `at`, and moves `at` to the next one.
  std::shared_ptr<const shard> read_shard(key_index::const_iterator& at, const listed_keys* before);
  void apply_difference(const shard* from, const shard* to, changed_buckets& changed);

  key_index source_; ///< This keeps alive everything that the pointers below refer to.
  std::array<std::shared_ptr<const shard>, host_shards> shards_;
  std::array<std::shared_ptr<const bucket>, host_shards> buckets_;
  std::size_t keys_read_ = 0;
};

} // namespace custos::attestation
