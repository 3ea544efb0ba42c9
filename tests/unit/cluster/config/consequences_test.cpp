#include "cluster/config/consequences.hpp"

#include "cluster/config/common_version.hpp"
#include "cluster/config/config_storage.hpp"
#include "cluster/config/state_image.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/config_batch.hpp"

#include <gtest/gtest.h>
#include <random>

namespace custos::cluster {
namespace {

class consequences : public testing::Test {
protected:
  consequences() {
    rocksdb::write_batch batch;
    add_everything(batch, state);
    EXPECT_TRUE(store->write(batch));
  }

  bool apply(const config_command& command) {
    const auto change = state.plan(command);
    if (!change)
      return false;
    rocksdb::write_batch batch;
    add_changes(batch, state, *change);
    state.commit(*change);
    add_head(batch, state);
    return store->write(batch).ok();
  }

  static config_command batch_of(const protocol::config_writes& writes) {
    auto out = writes.front().command();
    out.action = config_action::batch;
    out.document = protocol::encode_batch(writes);
    return out;
  }

  template <class T>
  static protocol::config_write writing(const T& object) {
    return {kind_of(object), object.host, write_object(object)};
  }

  config_state state;
  std::shared_ptr<rocksdb::kv_store> store = rocksdb::make_memory_store();
};

TEST_F(consequences, an_upgrade_turns_flags_into_quarantines) {
  const auto bound = writing(host_binding{"a", bytes(32, 1), true});
  ASSERT_TRUE(apply(bound.command()));
  EXPECT_FALSE(check_readable(batch_of({bound}), state.version()));
  EXPECT_EQ(state.count(object_kind::quarantine), 0U);
  ASSERT_TRUE(apply(raise_to(cluster_version_identities)));
  ASSERT_TRUE(apply(batch_of({{object_kind::host, "a"}})));
  EXPECT_FALSE(apply(writing(host_binding{"b", bytes(32, 1)}).command()));
  EXPECT_EQ(exclusion_of(*state.snapshot(), "a"), host_exclusion::quarantined);
}

TEST_F(consequences, a_batch_needs_the_objects_that_it_expects) {
  auto write = writing(host_binding{"a", bytes(32, 1)});
  write.expected = "";
  ASSERT_TRUE(apply(batch_of({write})));
  EXPECT_FALSE(apply(batch_of({{object_kind::host_group, "g", R"({"hosts":[]})"}, write})));
  EXPECT_EQ(state.count(object_kind::host_group), 0U);
}

TEST_F(consequences, random_batches_never_leave_a_quarantined_key_usable) {
  ASSERT_TRUE(apply(raise_to(cluster_version_identities)));
  std::mt19937 random(65); // NOLINT(cert-msc32-c,cert-msc51-cpp)
  const auto any_write = [&]() -> protocol::config_write {
    const std::string name(1, static_cast<char>('a' + random() % 4));
    const auto key = [&] { return bytes(32, static_cast<std::uint8_t>(random() % 12)); };
    const auto coin = [&] { return random() % 2 == 0; };
    if (coin())
      return {coin() ? object_kind::host : object_kind::quarantine, name};
    return coin() ? writing(host_binding{name, key(), coin(), {}, {key()}, {}, coin()})
                  : writing(host_quarantine{name, {key()}, coin(), coin()});
  };
  unsigned applied = 0;
  for (unsigned step = 0; step < 2000; ++step) {
    applied += apply(step % 2 == 0 ? any_write().command() : batch_of({any_write(), any_write()}))
                   ? 1U
                   : 0U;
    const auto config = state.snapshot();
    for (const auto& [name, binding] : config->hosts)
      for (const auto& key : keys_of(binding)) {
        ASSERT_EQ(host_with_key(*config, key), &binding) << step;
        ASSERT_TRUE(binding.quarantined || quarantine_of(*config, name, key) == nullptr) << step;
      }
    ASSERT_EQ(load_state(*store).value().state_hash(), state.state_hash()) << step;
  }
  EXPECT_GT(applied, 200U);
  EXPECT_EQ(decode_state(encode_state(state)).value().state_hash(), state.state_hash());
}

} // namespace
} // namespace custos::cluster
