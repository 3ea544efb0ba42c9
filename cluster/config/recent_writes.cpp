#include "cluster/config/recent_writes.hpp"

namespace custos::cluster {

namespace {

constexpr std::size_t recent_changes_max = 4096;
constexpr std::size_t recent_document_bytes_max = 64U << 20U;

} // namespace

std::vector<written_object> objects_written(const config_state& state,
                                            const planned_change& change) {
  std::vector<written_object> out;
  const auto add = [&](object_kind kind, const std::string& name, const object_ptr& after) {
    const auto* const before = state.find(kind, name);
    out.push_back(
        {kind, name, before == nullptr ? "" : before->document, after ? after->document : ""});
  };
  if (change.objects)
    add(change.kind, change.name, change.object);
  for (const auto& one : change.further)
    add(one.kind, one.name, one.object);
  return out;
}

void recent_writes::add(std::uint64_t revision, std::vector<written_object> objects) {
  const std::lock_guard guard(mutex_);
  while (by_revision_.size() >= recent_changes_max || bytes_ > recent_document_bytes_max)
    extract(by_revision_.begin()->first);
  if (const auto [at, is_new] = by_revision_.emplace(revision, std::move(objects)); is_new)
    for (const auto& one : at->second)
      bytes_ += one.before.size() + one.after.size();
}

std::vector<written_object> recent_writes::take(std::uint64_t revision) {
  const std::lock_guard guard(mutex_);
  return extract(revision);
}

std::vector<written_object> recent_writes::extract(std::uint64_t revision) {
  const auto found = by_revision_.extract(revision);
  if (!found)
    return {};
  for (const auto& one : found.mapped())
    bytes_ -= one.before.size() + one.after.size();
  return std::move(found.mapped());
}

} // namespace custos::cluster
