#pragma once

#include "adapters/rocksdb/kv_store.hpp"

#include <memory>

namespace custos::coordinator {

/// Takes no writes while it is broken.
class breakable_store : public rocksdb::kv_store {
public:
  result<std::optional<bytes>> get(std::string_view key) const override { return real->get(key); }
  result<std::vector<rocksdb::kv_entry>> scan(std::string_view prefix) const override {
    return real->scan(prefix);
  }
  result<void> write(const rocksdb::write_batch& batch, rocksdb::durability how) override {
    if (broken)
      return make_error(errc::storage_failure, "no space left");
    synced += how == rocksdb::durability::synced ? 1 : 0;
    return real->write(batch, how);
  }
  std::shared_ptr<rocksdb::kv_store> real = rocksdb::make_memory_store();
  bool broken = false;
  int synced = 0;
};

} // namespace custos::coordinator
