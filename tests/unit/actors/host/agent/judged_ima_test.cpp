#include "actors/host/agent/judged_ima.hpp"

#include <gtest/gtest.h>

namespace custos::host {

TEST(judged_ima, is_kept) {
  const auto store = rocksdb::make_memory_store();
  EXPECT_EQ(load_judged_ima(*store).entries, 0U);
  ASSERT_TRUE(save_judged_ima(*store, {bytes(34, 1), 7, 4711, "cmVjZWlwdA", "https://n1"}).ok());
  const auto kept = load_judged_ima(*store);
  EXPECT_EQ(kept.ak_name, bytes(34, 1));
  EXPECT_EQ(kept.resets, 7U);
  EXPECT_EQ(kept.entries, 4711U);
  EXPECT_EQ(kept.receipt, "cmVjZWlwdA");
  ASSERT_TRUE(erase_judged_ima(*store).ok());
  EXPECT_EQ(load_judged_ima(*store).entries, 0U);
}

TEST(judged_ima, that_is_damaged_is_none) {
  const auto store = rocksdb::make_memory_store();
  rocksdb::write_batch batch;
  batch.put("judged_ima", std::string_view(R"({"entries":7})"));
  ASSERT_TRUE(store->write(batch).ok());
  EXPECT_EQ(load_judged_ima(*store).entries, 0U);
}

} // namespace custos::host
