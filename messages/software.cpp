#include "messages/software.hpp"

#include <algorithm>

namespace custos {

namespace {

/// Returns the part after making a private copy of it, if it is shared or missing.
template <class Part>
Part& own_copy(std::shared_ptr<Part>& part) {
  if (!part || part.use_count() > 1)
    part = part ? std::make_shared<Part>(*part) : std::make_shared<Part>();
  else // Dropping a copy orders this after the reads of former owners, which the count does not.
    std::shared_ptr<Part>(part).reset();
  return *part;
}

void for_each_key(software_index& in, const software_package& package,
                  void (package_index::*change)(package_index::entry)) {
  for (const auto& file : package.files)
    (in.by_file.*change)({shortened_digest(file), &package});
  for (const auto path : package.paths)
    (in.by_path.*change)({path, &package});
}

} // namespace

std::span<const package_index::entry> package_index::find(digest_prefix key) const {
  const auto* const all = shards_ ? shards_->at(key % shards_count).get() : nullptr;
  if (all == nullptr)
    return {};
  const auto found = std::equal_range(all->begin(), all->end(), entry{key},
                                      [](const entry& a, const entry& b) { return a.key < b.key; });
  return {found.first, found.second};
}

package_index::shard& package_index::writable(digest_prefix key) {
  return own_copy(own_copy(shards_).at(key % shards_count));
}

void package_index::add(entry one) {
  auto& all = writable(one.key);
  if (all.size() == all.capacity()) // Doubling would waste a third of the index.
    all.reserve(all.size() + all.size() / 8 + 1);
  all.insert(std::ranges::upper_bound(all, one.key, {}, &entry::key), one);
  ++size_;
}

void package_index::remove(entry one) {
  size_ -= std::erase_if(writable(one.key), [one](const entry& other) {
    return other.key == one.key && other.package == one.package;
  });
}

void software_index::add(const software_package& package) {
  for_each_key(*this, package, &package_index::add);
}

void software_index::remove(const software_package& package) {
  for_each_key(*this, package, &package_index::remove);
}

digest_prefix shortened_digest(byte_view digest) {
  digest_prefix out = 0;
  for (const auto byte : digest.first(std::min(digest.size(), sizeof out)))
    out = out << 8U | byte;
  return out;
}

} // namespace custos
