#include "actors/coordinator/actor_store.hpp"

#include "actors/coordinator/servers/coordinator_group.hpp"

namespace custos::coordinator {

namespace {

class one_writer_store final : public rocksdb::kv_store {
public:
  one_writer_store(std::shared_ptr<rocksdb::kv_store> store, std::function<bool()> may_write)
      : store_(std::move(store)), may_write_(std::move(may_write)) {}

  result<std::optional<bytes>> get(std::string_view key) const override { return store_->get(key); }
  result<std::vector<rocksdb::kv_entry>> scan(std::string_view prefix) const override {
    return store_->scan(prefix);
  }
  result<void> visit(std::string_view prefix, const visitor& see) const override {
    return store_->visit(prefix, see);
  }
  result<void> write(const rocksdb::write_batch& batch, rocksdb::durability how) override {
    if (!may_write_())
      return make_error(errc::internal,
                        "a store was written outside the coordinator actor. Please report this");
    return store_->write(batch, how);
  }

private:
  std::shared_ptr<rocksdb::kv_store> store_;
  std::function<bool()> may_write_;
};

} // namespace

std::shared_ptr<rocksdb::kv_store> with_one_writer(std::shared_ptr<rocksdb::kv_store> store,
                                                   std::function<bool()> may_write) {
  return std::make_shared<one_writer_store>(std::move(store), std::move(may_write));
}

std::shared_ptr<rocksdb::kv_store> history_store(const coordinator_ports& ports) {
  auto store = ports.group == nullptr ? nullptr : ports.group->task_store();
  return store ? with_one_writer(std::move(store), ports.actor.is_current) : nullptr;
}

} // namespace custos::coordinator
