#pragma once

#include "adapters/rocksdb/kv_store.hpp"

#include <functional>

namespace custos::test {

/// Counts writes and fails when told to; what a failed write leaves behind is chosen.
class faulty_store : public rocksdb::kv_store {
public:
  result<std::optional<bytes>> get(std::string_view key) const override { return inner->get(key); }
  result<std::vector<rocksdb::kv_entry>> scan(std::string_view prefix) const override {
    return inner->scan(prefix);
  }
  result<void> write(const rocksdb::write_batch& batch, rocksdb::durability how) override {
    synced += how == rocksdb::durability::synced ? 1 : 0;
    if (before_write)
      before_write();
    if (fail_writes) {
      if (write_anyway)
        CUSTOS_CHECK(inner->write(batch, how));
      return make_error(errc::storage_failure, "test: the disk is full");
    }
    return inner->write(batch, how);
  }

  std::shared_ptr<rocksdb::kv_store> inner = rocksdb::make_memory_store();
  int synced = 0;
  bool fail_writes = false;
  bool write_anyway = false;
  std::function<void()> before_write;
};

} // namespace custos::test
