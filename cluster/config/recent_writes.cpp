#include "cluster/config/recent_writes.hpp"

namespace custos::cluster {

namespace {

constexpr std::size_t recent_objects_max = 16384;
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
  while (written_.size() >= recent_objects_max || bytes_ > recent_document_bytes_max)
    extract(place(written_.begin()->first));
  for (auto& one : objects) {
    place at{revision, one.kind, one.name};
    extract(at);
    bytes_ += one.before.size() + one.after.size();
    written_.emplace(std::move(at), std::move(one));
  }
}

std::optional<written_object> recent_writes::take(std::uint64_t revision, object_kind kind,
                                                  const std::string& name) {
  const std::lock_guard guard(mutex_);
  return extract({revision, kind, name});
}

std::optional<written_object> recent_writes::extract(const place& at) {
  const auto found = written_.extract(at);
  if (!found)
    return std::nullopt;
  bytes_ -= found.mapped().before.size() + found.mapped().after.size();
  return std::move(found.mapped());
}

} // namespace custos::cluster
