#include "cli/hosts/approval_text.hpp"

#include <gmock/gmock.h>

namespace custos::cli::approval_text_tests {

using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;

namespace {

approval_step new_host(const std::string& name, const std::string& key, const std::string& issuer) {
  return {.host = name, .why = "unknown", .tpm = untrusted_tpm{"", key, issuer}, .lists_tpm = true};
}

approval_plan new_hosts() {
  return {new_host("web-10", "aa", "A"), new_host("web-2", "bb", "A"),
          new_host("web-3", "cc", "B")};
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
              EndsWith("New TPMs\n  issuer:    A\n  refused:   unknown\n  bb  web-2\n  aa  web-10\n"
                       "New TPMs\n  issuer:    B\n  refused:   unknown\n  cc  web-3\n"));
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
  EXPECT_THAT(piped, HasSubstr("The TPM of web-2\n  key:       bb\n"));
  EXPECT_THAT(piped, Not(HasSubstr("New TPMs")));
}

} // namespace custos::cli::approval_text_tests
