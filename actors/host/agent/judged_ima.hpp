#pragma once
// How much of this boot's IMA list nodes have judged, kept in the host's store: after a restart of
// the agent only what is new is sent. It is no secret. Pure.

#include "adapters/rocksdb/kv_store.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <string>

namespace custos::host {

struct judged_ima {
  bytes ak_name; ///< of the key that quoted
  std::uint32_t resets = 0;
  std::uint64_t entries = 0; ///< 0: nothing was judged
  std::string receipt;       ///< for any node; empty: of a node of format 1, which alone knows
  std::string node;          ///< URL; not kept
  std::string software_receipt = {};
};

/// Nothing judged: none is kept, or what is kept does not read.
judged_ima load_judged_ima(const rocksdb::kv_store& store);
/// Not synced: what a loss of power takes is judged again.
result<void> save_judged_ima(rocksdb::kv_store& store, const judged_ima& j);
result<void> erase_judged_ima(rocksdb::kv_store& store);

} // namespace custos::host
