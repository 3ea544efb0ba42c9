#include "cli/hosts/approval_text.hpp"

#include <gmock/gmock.h>

namespace custos::cli::approval_text_tests {

using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;

namespace {

approval_step new_host(const std::string& name, char digit, const std::string& issuer) {
  return {.host = name,
          .why = "unknown",
          .tpm = untrusted_tpm{"", std::string(64, digit), issuer},
          .lists_tpm = true};
}

approval_step updated_host(const std::string& name) {
  approval_step out{.host = name, .change = "words that nobody reads"};
  out.facts = {.parts = {{"kernel", "1", "2"}}, .unchanged = {"firmware"}, .compared_with = 7};
  out.has_facts = true;
  out.question = {.host = name, .image = "web", .image_name = "web", .last_image = "web"};
  out.question->gains.emplace();
  return out;
}

approval_plan new_hosts() {
  return {new_host("web-10", 'a', "A"), new_host("web-2", 'b', "A"), new_host("web-3", 'c', "B")};
}

} // namespace

TEST(approval_text, marks_a_change_by_its_facts_and_not_by_its_words) {
  const approval_step plain{.host = "a", .change = "option ROMs"};
  EXPECT_THAT(describe_plan({plain}, {}), Not(HasSubstr("UNUSUAL")));
  const approval_step marked{.host = "b", .change = "option ROMs", .facts = {.unusual = "why"}};
  EXPECT_THAT(describe_plan({marked, plain}, {}), HasSubstr("(UNUSUAL: why)"));
}

TEST(approval_text, a_terminal_shows_new_tpms_by_issuer) {
  EXPECT_THAT(describe_plan(new_hosts(), {.is_attached = true}),
              HasSubstr("  issuer:    A\n  refused:   unknown\n"
                        "  bbbb-bbbb-bbbb-bbbb-bbbb-bbbb  web-2\n"
                        "  aaaa-aaaa-aaaa-aaaa-aaaa-aaaa  web-10\nNew TPMs"));
}

TEST(approval_text, describes_a_change_by_its_facts) {
  EXPECT_EQ(describe_plan({updated_host("a"), updated_host("b")}, {}),
            "a, b\n  changed:   kernel 1 -> 2\n  unchanged: firmware\n");
}

TEST(approval_text, separates_a_host_that_moves_and_names_its_gains) {
  auto moving = updated_host("c");
  moving.question->last_image = "lab";
  moving.question->gains = {{"disk", "vault"}};
  const auto shown = describe_plan({updated_host("a"), updated_host("b"), moving}, {});
  EXPECT_THAT(shown, testing::StartsWith("c (UNUSUAL: it moves from the image lab to web)\n"));
  EXPECT_THAT(shown, HasSubstr("  gains:     the keys of disk, vault\na, b\n"));
}

TEST(approval_text, states_what_is_not_known) {
  auto step = updated_host("a");
  step.facts.compared_with = 0;
  step.question->last_image.clear();
  step.question->gains.reset();
  step.question->unsure_nodes = {"n2"};
  const auto shown = describe_plan({step}, {});
  EXPECT_THAT(shown, HasSubstr("against:   the image web, since no node knows"));
  EXPECT_THAT(shown, HasSubstr("gains:     unknown"));
  EXPECT_THAT(shown, HasSubstr("caution:   n2 may know a later accepted boot"));
}

TEST(approval_text, the_reason_of_a_rejection_stays_on_its_line) {
  auto step = updated_host("a");
  step.question->rejected = {"aa", "ann", 1, "one\ntwo"};
  EXPECT_THAT(describe_plan({step}, {}), EndsWith("ann at 1970-01-01T00:00:01Z: one\\x0atwo\n"));
}

TEST(approval_text, a_replaced_tpm_has_its_own_block) {
  auto plan = new_hosts();
  plan.front().replaces_tpm = true;
  const auto shown = describe_plan(plan, {.is_attached = true});
  EXPECT_THAT(shown, HasSubstr("The TPM of web-10\n"));
  EXPECT_THAT(shown, EndsWith("You cannot undo this.\n"));
}

TEST(approval_text, a_script_gets_a_block_for_each_tpm) {
  const auto piped = describe_plan(new_hosts(), {});
  EXPECT_THAT(piped, HasSubstr("The TPM of web-2\n  key:       " + std::string(64, 'b') +
                               "\n  compare:   bbbb-"));
  EXPECT_THAT(piped, Not(HasSubstr("New TPMs")));
}

} // namespace custos::cli::approval_text_tests
