#pragma once

#include "actors/coordinator/ports.hpp"
#include "adapters/rocksdb/kv_store.hpp"

#include <functional>
#include <memory>

namespace custos::coordinator {

/// Returns a view of `store` whose writes fail with errc::internal unless `may_write` returns true.
/// A write from beside the coordinator actor could otherwise undo one of its changes.
std::shared_ptr<rocksdb::kv_store> with_one_writer(std::shared_ptr<rocksdb::kv_store> store,
                                                   std::function<bool()> may_write);

/// Returns the store of the tasks, which also has the journal and the history. Only the actor may
/// write it. Returns null outside an active coordinator.
std::shared_ptr<rocksdb::kv_store> history_store(const coordinator_ports& ports);

} // namespace custos::coordinator
