#include "cli/providers/provider_remedies.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

// The command that `custos provider why` ends with.
namespace custos::cli {

namespace {

namespace bj = boost::json;

std::string remedy(const char* refusal, const char* access = "{}") {
  auto told = bj::parse(refusal).as_object();
  told["provider"] = "disk";
  told["host"] = "web-7";
  return remedy_of(told, bj::parse(access).as_object());
}

} // namespace

TEST(provider_remedy, makes_the_rule_wider_and_keeps_what_it_has) {
  EXPECT_EQ(remedy(R"({"check": "gate-access", "field": "/access/images", "value": "web"})",
                   R"({"images": ["db", "mail"], "hosts": ["a"]})"),
            "custos provider set disk --images db,mail,web");
  EXPECT_EQ(remedy(R"({"check": "gate-access", "field": "/access/hosts", "value": "web-7"})",
                   R"({"host_patterns": ["db-*"]})"),
            "custos provider set disk --hosts web-7");
}

TEST(provider_remedy, never_gives_up_a_claim_that_the_host_should_meet) {
  const auto* const claims = R"({"claims": {"ima": ["true"], "status": ["affirming"],
                                            "secure_boot": ["true"], "tpm": ["maker"]}})";
  for (const auto* const unmet :
       {R"(status", "value": "warning)", R"(ima", "value": "false)", R"(secure_boot", "value": ")",
        R"(secure_boot", "value": "false)", R"(tpm", "value": "token)", R"(tpm", "value": ")"}) {
    std::string refusal = R"({"check": "gate-access", "field": "/access/claims/)";
    refusal.append(unmet).append(R"("})");
    EXPECT_FALSE(remedy(refusal.c_str(), claims).contains("provider set")) << unmet;
  }
}

TEST(provider_remedy, names_the_command_that_deletes_a_denial) {
  EXPECT_EQ(remedy(R"({"check": "ek-denied"})"), "custos trust list, then custos trust allow NAME");
}

TEST(provider_remedy, follows_the_cause_and_not_the_words) {
  EXPECT_EQ(remedy(R"({"check": "base-image", "message": "other words",
                       "cause": {"name": "firmware-withdrawn", "image": "web"}})"),
            "custos image firmware web --from web-7");
  EXPECT_EQ(remedy(R"({"check": "gate-host", "cause": {"name": "denied"}})"),
            "custos trust list, then custos trust allow NAME");
}

TEST(provider_remedy, quotes_the_values_of_the_token_and_of_the_rule) {
  EXPECT_EQ(remedy(R"({"check": "gate-access", "field": "/access/claims/image_version",
                       "value": "2;$x"})",
                   R"({"claims": {"image_version": ["1 a"]}})"),
            "custos provider set disk --claim 'image_version=1 a' --claim 'image_version=2;$x'");
}

TEST(provider_remedy, is_for_the_host_where_that_is_refused) {
  EXPECT_EQ(remedy(R"({"check": "gate-host", "quarantined": true})"),
            "custos host quarantine web-7 off");
  EXPECT_EQ(remedy(R"({"check": "base-image"})"), "custos host approve web-7");
  EXPECT_EQ(remedy(R"({"check": "host-binding"})"), "custos host replace-tpm web-7");
  EXPECT_EQ(remedy(R"({"check": "gate-token"})"), "custos host attest web-7");
}

} // namespace custos::cli
