#include "actors/attestation/tpms/listed_keys.hpp"

#include "adapters/octets/octets.hpp"

#include <algorithm>
#include <cstdlib>
#include <iterator>

namespace custos::attestation {

namespace {

/// This must agree with object_index, which iterates shard by shard.
std::size_t shard_of_key(std::string_view name) {
  return std::hash<std::string_view>{}(name) % host_shards;
}

std::size_t bucket_of_digest(byte_view digest) {
  return decode_number(digest.first(2)) % host_shards;
}

std::uint32_t tag_of_digest(byte_view digest) {
  return static_cast<std::uint32_t>(decode_number(digest.subspan(2, 4)));
}

} // namespace

listed_keys::listed_keys(const key_index& from, const listed_keys* before) : source_(from) {
  for (auto at = source_.begin(); at != source_.end();) {
    auto& place = shards_.at(shard_of_key(at->first));
    if (place) // Going on would leave keys trusted that have been removed.
      std::abort();
    place = read_shard(at, before);
  }
  if (before != nullptr)
    buckets_ = before->buckets_;
  changed_buckets changed;
  for (std::size_t i = 0; i < host_shards; ++i)
    apply_difference(before == nullptr ? nullptr : before->shards_.at(i).get(), shards_.at(i).get(),
                     changed);
}

std::shared_ptr<const listed_keys::shard> listed_keys::read_shard(key_index::const_iterator& at,
                                                                  const listed_keys* before) {
  const auto number = shard_of_key(at->first);
  auto known = before == nullptr ? nullptr : before->shards_.at(number);
  if (known && known->first == &at.shared())
    if (auto last = source_.find(*known->last_name);
        last != source_.end() && known->last == &last.shared()) {
      at = ++last;
      return known;
    }
  const auto out = std::make_shared<shard>();
  out->first = &at.shared();
  for (; at != source_.end() && shard_of_key(at->first) == number; ++at, ++keys_read_) {
    out->last = &at.shared();
    out->last_name = &at->first;
    if (at->second.spki_sha256.size() == sizeof(crypto::sha256_digest))
      out->keys.push_back(&at->second);
  }
  std::ranges::sort(out->keys);
  return out;
}

void listed_keys::apply_difference(const shard* from, const shard* to, changed_buckets& changed) {
  if (from == to)
    return;
  const auto only_in = [](const shard* a, const shard* b) {
    const shard none;
    std::vector<const endorsement_key*> out;
    std::ranges::set_difference((a == nullptr ? none : *a).keys, (b == nullptr ? none : *b).keys,
                                std::back_inserter(out));
    return out;
  };
  const auto bucket_for = [&](const endorsement_key& key) -> bucket& {
    const auto i = bucket_of_digest(key.spki_sha256);
    auto& own = changed.at(i);
    if (!own) {
      own = std::make_shared<bucket>(buckets_.at(i) ? *buckets_.at(i) : bucket());
      buckets_.at(i) = own;
    }
    return *own;
  };
  for (const auto* const key : only_in(from, to)) {
    auto& entries = bucket_for(*key);
    entries.erase(std::ranges::find(entries, key, &entry::key));
    ++keys_read_;
  }
  for (const auto* const key : only_in(to, from))
    bucket_for(*key).push_back({tag_of_digest(key->spki_sha256), key});
}

const endorsement_key* listed_keys::find(const crypto::sha256_digest& spki_sha256) const {
  const auto& entries = buckets_.at(bucket_of_digest(spki_sha256));
  if (!entries)
    return nullptr;
  const auto rank = [](const endorsement_key* key) {
    return std::pair(!key->certificate, std::string_view(key->name));
  };
  const auto tag = tag_of_digest(spki_sha256);
  const endorsement_key* best = nullptr;
  for (const auto& one : *entries)
    if (one.tag == tag && std::ranges::equal(one.key->spki_sha256, spki_sha256) &&
        (best == nullptr || rank(one.key) < rank(best)))
      best = one.key;
  return best;
}

} // namespace custos::attestation
