#include "runtime/program/typed_arguments.hpp"

#include <gmock/gmock.h>

namespace custos::runtime::typed_arguments_tests {

using testing::ElementsAre;

TEST(typed_arguments_test, a_host_list_loses_its_line_ends_and_spaces) {
  EXPECT_THAT(with_clean_host_lists({"--hosts", "a\r", "\r", "b \r\nc, d", "--reason", " x\r"}),
              ElementsAre("--hosts", "a", "b,c,d", "--reason", " x\r"));
  EXPECT_THAT(with_clean_host_lists({"--hosts=a\r\nb"}), ElementsAre("--hosts=a,b"));
}

TEST(typed_arguments_test, a_blank_host_list_does_not_become_an_empty_one) {
  EXPECT_THAT(with_clean_host_lists({"--hosts", "\r"}), ElementsAre("--hosts"));
  EXPECT_THAT(with_clean_host_lists({"--hosts= "}), ElementsAre("--hosts= "));
}

TEST(typed_arguments_test, the_arguments_of_another_program_stay_as_they_are) {
  EXPECT_THAT(with_clean_host_lists({"exec", "--", "tool", "--hosts", "a, b"}),
              ElementsAre("exec", "--", "tool", "--hosts", "a, b"));
  EXPECT_THAT(with_help_as_option({"get-key", "help"}), ElementsAre("get-key", "help"));
}

} // namespace custos::runtime::typed_arguments_tests
