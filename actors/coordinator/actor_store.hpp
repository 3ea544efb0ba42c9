#pragma once

#include "adapters/rocksdb/kv_store.hpp"

#include <functional>
#include <memory>

namespace custos::coordinator {

/// Returns a view of `store` whose writes fail with errc::internal unless `may_write` returns true.
/// A write from beside the coordinator actor could otherwise undo one of its changes.
std::shared_ptr<rocksdb::kv_store> with_one_writer(std::shared_ptr<rocksdb::kv_store> store,
                                                   std::function<bool()> may_write);

} // namespace custos::coordinator
