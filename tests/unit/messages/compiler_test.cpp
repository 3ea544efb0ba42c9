// Checks that the build's options avoid a known fault of the compiler (docs/decisions/0072).

#include <array>
#include <gtest/gtest.h>

namespace custos::compiler_tests {

namespace {

int destroyed = 0;

struct counted {
  ~counted() { ++destroyed; }
  explicit operator bool() const { return true; }
};

std::array<bool, 1> list_of(bool value) {
  return {value};
}

TEST(compiler, a_loop_destroys_only_the_temporaries_that_it_made) {
  for (const bool skips : {true, false}) {
    destroyed = 0;
    for (const bool value : list_of(skips || counted()))
      EXPECT_TRUE(value);
    EXPECT_EQ(destroyed, skips ? 0 : 1);
  }
}

} // namespace

} // namespace custos::compiler_tests
