#include "actors/coordinator/hosts/approval_questions.hpp"

#include <gmock/gmock.h>

namespace custos::coordinator::approval_questions_tests {

using testing::ElementsAre;
using testing::HasSubstr;

namespace {

const std::vector<image_version> only_web{{"web", "web", "1"}, {"web-2", "web", "2"}};
const std::vector<image_version> web_and_lab{{"web", "web", "1"}, {"lab", "lab", "1"}};

protocol::approval_question after(const std::string& last_image) {
  return {.host = "h", .image = "web-2", .image_name = "web", .last_image = last_image};
}

} // namespace

TEST(operator_scope_test, covers_another_version_of_the_same_image) {
  EXPECT_THAT(scope_of_operator(after("web"), web_and_lab).images, ElementsAre("web-2"));
}

TEST(operator_scope_test, excludes_a_move_even_out_of_a_deleted_image) {
  EXPECT_THAT(scope_of_operator(after("lab"), only_web).obstacle, HasSubstr("lab to web"));
}

TEST(operator_scope_test, covers_a_host_without_a_past_only_if_there_is_one_image) {
  EXPECT_THAT(scope_of_operator(after(""), only_web).images, ElementsAre("web-2"));
  EXPECT_THAT(scope_of_operator(after(""), web_and_lab).obstacle, HasSubstr("no node knows"));
}

TEST(operator_scope_test, a_silent_node_matters_only_if_there_are_several_images) {
  auto question = after("web");
  question.unsure_nodes = {"n2"};
  EXPECT_THAT(scope_of_operator(question, only_web).images, ElementsAre("web-2"));
  EXPECT_THAT(scope_of_operator(question, web_and_lab).obstacle, HasSubstr("n2"));
}

TEST(operator_scope_test, a_last_boot_that_the_approvals_contradict_decides_nothing) {
  auto withdrawn = after("web");
  withdrawn.is_last_withdrawn = true;
  EXPECT_THAT(scope_of_operator(withdrawn, only_web).images, ElementsAre("web-2"));
  EXPECT_THAT(scope_of_operator(withdrawn, web_and_lab).obstacle, HasSubstr("not accepted"));
  auto outdated = after("web");
  outdated.later_image = "lab";
  EXPECT_THAT(scope_of_operator(outdated, web_and_lab).obstacle, HasSubstr("later approval"));
}

TEST(operator_scope_test, has_each_version_if_an_earlier_node_does_not_name_the_image) {
  const protocol::approval_question question{"h"};
  EXPECT_THAT(scope_of_operator(question, only_web).images, ElementsAre("web", "web-2"));
  EXPECT_NE(scope_of_operator(question, web_and_lab).obstacle, "");
}

} // namespace custos::coordinator::approval_questions_tests
