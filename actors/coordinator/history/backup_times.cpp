#include "actors/coordinator/history/backup_times.hpp"

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/fan_out/answered_document.hpp"
#include "actors/coordinator/history/host_history.hpp"
#include "adapters/text/characters.hpp"
#include "messages/protocol/cluster_report.hpp"

#include <set>

namespace custos::coordinator {

namespace {

struct reported_backup {
  std::set<std::string> keys; ///< This is empty if no node has answered.
  std::int64_t at = 0;
};

/// The keys have the cluster's own id, so a new cluster with the same name inherits nothing. A
/// recovery changes that id, so the time is also stored under the ids of the data keys.
reported_backup reported_backup_in(const target_outcomes& statuses) {
  reported_backup out;
  for (const auto& one : statuses)
    if (const auto status = answered_document<protocol::cluster_report>(one)) {
      out.keys.insert("last-backup/" + status->cluster_id);
      for (const auto& id : status->data_keys)
        out.keys.insert("last-backup/" + id);
      out.at = std::max(out.at, status->last_backup);
    }
  return out;
}

result<std::int64_t> stored_backup_time(const rocksdb::kv_store& store, const std::string& key) {
  CUSTOS_TRY(const auto stored, store.get(key));
  return stored ? text::number_of<std::int64_t>(as_text(*stored)).value_or(0) : 0;
}

result<void> store_backup_time(rocksdb::kv_store& store, const reported_backup& backup) {
  for (const auto& key : backup.keys) {
    CUSTOS_TRY(const auto stored, stored_backup_time(store, key));
    if (stored >= backup.at)
      continue;
    rocksdb::write_batch batch;
    batch.put(key, std::to_string(backup.at));
    CUSTOS_CHECK(store.write(batch, rocksdb::durability::buffered));
  }
  return {};
}

} // namespace

void remember_backup_time(const rooms& in, const target_outcomes& statuses) {
  const auto store = history_store(in);
  const auto backup = reported_backup_in(statuses);
  if (!store || backup.at == 0)
    return;
  // If the disk is too busy for this, a later call stores the time.
  in.actor.begin([&in, store, backup] {
    if (const auto stored = store_backup_time(*store, backup); !stored)
      in.audit(
          audit_record{"coordinator", "", "custos:History.sample", *backup.keys.begin(), "", ""}
              .ended(stored));
  });
}

later<std::optional<std::int64_t>> newest_backup_time(const rooms& in, target_outcomes statuses) {
  remember_backup_time(in, statuses);
  auto backup = reported_backup_in(statuses);
  const auto store = history_store(in);
  if (store && !backup.keys.empty() &&
      (backup.at == 0 || !std::ranges::all_of(statuses, &target_outcome::ok))) {
    // The nodes' answers are still worth showing if the store cannot be read.
    const auto read = [&]() -> result<std::int64_t> {
      auto newest = backup.at;
      for (const auto& key : backup.keys)
        if (const auto stored = stored_backup_time(*store, key))
          newest = std::max(newest, *stored);
      return newest;
    };
    if (const auto newest = co_await ask_actor(in, read))
      backup.at = *newest;
  }
  if (backup.at == 0)
    co_return std::nullopt;
  co_return backup.at;
}

} // namespace custos::coordinator
