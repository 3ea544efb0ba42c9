#include "adapters/http/forwarded.hpp"

#include <gtest/gtest.h>

namespace custos::http {
namespace {

TEST(forwarding_note_test, names_the_caller_only_with_its_key_and_unchanged) {
  const auto key = as_bytes("one key");
  const auto note = forwarding_note(key, "[2001:db8::7]:40000");
  EXPECT_EQ(read_forwarding_note(key, note), "[2001:db8::7]:40000");
  EXPECT_FALSE(read_forwarding_note(as_bytes("another key"), note));
  for (std::size_t at = 0; at < note.size(); ++at) {
    auto changed = note;
    changed[at] = changed[at] == '1' ? '2' : '1';
    EXPECT_FALSE(read_forwarding_note(key, changed)) << at;
    EXPECT_FALSE(read_forwarding_note(key, note.substr(0, at))) << at;
  }
}

} // namespace
} // namespace custos::http
