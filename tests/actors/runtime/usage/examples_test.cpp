#include "runtime/usage/examples.hpp"

#include <gtest/gtest.h>

namespace custos::runtime::usage {

TEST(examples, are_those_of_one_command) {
  EXPECT_EQ(examples_of("custos host approve"),
            "Examples:\n"
            "  custos host approve\n"
            "  custos host approve db-3 --like\n"
            "  custos host approve db-3 --boot 8f14e45fceea167a5a36dedd4bea2543 --yes\n"
            "  custos host approve web-1 --as-image web --like");
  EXPECT_EQ(examples_of("custos hos"), "");
}

TEST(examples, follow_what_else_there_is_to_know) {
  const auto text = examples_of("custos demo");
  EXPECT_TRUE(text.starts_with("Needs no TPM")) << text;
  EXPECT_NE(text.find(".\n\nExamples:\n  custos demo\n"), std::string::npos) << text;
}

TEST(examples, stand_in_the_help_of_each_command) {
  CLI::App app("", "custos");
  app.footer("The end.");
  auto* const remove = app.add_subcommand("host")->add_subcommand("remove");
  add_examples(app);
  EXPECT_EQ(remove->get_footer(), "Examples:\n  custos host remove web-1");
}

} // namespace custos::runtime::usage
