#include "actors/keyprovider/register/register_inbox.hpp"

#include <gtest/gtest.h>

namespace custos::keyprovider {

TEST(register_inbox_test, accepts_only_opened_keys_while_the_node_is_leaving) {
  register_inbox inbox([] { return 1; });
  const auto add = [&inbox](key_sighting what) {
    register_note note;
    note.what = what;
    return inbox.add(std::move(note));
  };
  inbox.set_leaving(true);
  for (const auto what : {key_sighting::made, key_sighting::verified}) {
    const auto refused = add(what);
    ASSERT_FALSE(refused.ok());
    EXPECT_EQ(refused.failure().check, "cluster-leaving");
    EXPECT_TRUE(refused.failure().retryable);
  }
  EXPECT_TRUE(add(key_sighting::opened).ok());
  EXPECT_EQ(inbox.take().size(), 1U);

  inbox.set_leaving(false);
  EXPECT_TRUE(add(key_sighting::made).ok());
  EXPECT_EQ(inbox.take().size(), 1U);
}

TEST(register_inbox_test, keeps_only_the_last_of_repeated_openings) {
  register_inbox inbox([now = 0]() mutable { return ++now; });
  for (const auto* const label : {"a", "a", "b", "a", "a"})
    ASSERT_TRUE(inbox.add({key_sighting::opened, "host", "id", {}, {}, label}).ok());
  std::string notes;
  for (const auto& one : inbox.take())
    notes.append(one.label).append(std::to_string(one.at_ms));
  EXPECT_EQ(notes, "a2b3a5");
}

} // namespace custos::keyprovider
