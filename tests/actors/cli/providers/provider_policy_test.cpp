#include "cli/providers/provider_policy.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::cli::provider_policy_tests {

namespace {

namespace bj = boost::json;

bj::value request_of(const std::string& options, const char* current) {
  CLI::App command;
  provider_policy policy;
  policy.add_to(&command);
  command.parse(options);
  return policy.extension(bj::parse(current).as_object()).value();
}

} // namespace

TEST(provider_policy, sends_each_option_under_the_name_of_its_member) {
  EXPECT_EQ(request_of("--mode automatic --images i --hosts h --host-pattern p* --host-groups g "
                       "--machines m --claim ima=true --calls-per-second 1 --burst 2 "
                       "--days-without-node 3 --cache-seconds 4 --grace-seconds 5 "
                       "--rotation-days 6 --owner host --machine-group v --unowned refuse",
                       "{}"),
            bj::parse(R"({"mode":"auto",
              "access":{"images":["i"],"hosts":["h"],"host_patterns":["p*"],"host_groups":["g"],
                        "machines":["m"],"claims":{"ima":["true"]}},
              "limits":{"calls_per_second":1,"burst":2,"days_without_node":3},
              "cache":{"primary_key_age_s":4,"grace_s":5},"rotation":{"interval_days":6},
              "owners":{"new_keys":"host","machine_group":"v","unowned":"refuse"}})"));
}

TEST(provider_policy, mentions_a_lifted_rule_and_passes_on_unknown_members) {
  EXPECT_EQ(request_of("--host-groups none --burst default --rotation-days default",
                       R"({"access":{"host_groups":["g"],"newer":1},"limits":{"burst":2},
                           "rotation":{"interval_days":6,"key":"k"}})"),
            bj::parse(R"({"access":{"host_groups":[],"newer":1},"limits":{},
                          "rotation":{"interval_days":0}})"));
}

TEST(provider_policy, changes_only_the_claims_that_are_named) {
  const auto claims_after = [](const char* options) {
    return request_of(options, R"({"access":{"claims":{"phase":["initramfs"],"tpm":["maker"]}}})")
        .at_pointer("/access/claims");
  };
  EXPECT_EQ(
      claims_after("--claim status=affirming --claim tpm=listed --claim tpm=token"),
      bj::parse(R"({"phase":["initramfs"],"tpm":["listed","token"],"status":["affirming"]})"));
  EXPECT_EQ(claims_after("--claim tpm=none --claim ima=none"),
            bj::parse(R"({"phase":["initramfs"]})"));
  EXPECT_EQ(claims_after("--claim none --claim ima=true"), bj::parse(R"({"ima":["true"]})"));
}

} // namespace custos::cli::provider_policy_tests
