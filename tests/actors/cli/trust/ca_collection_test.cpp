#include "cli/trust/ca_collection.hpp"

#include "messages/tpm_ca_limits.hpp"

#include <algorithm>
#include <gtest/gtest.h>

// A collection of makers' certificates becomes TPM CAs, once.
namespace custos::cli {

namespace {

namespace bj = boost::json;

crypto::certificate made(const std::string& name, bool is_ca = true) {
  static const auto key = crypto::generate_p256().value();
  crypto::certificate_request r;
  r.common_name = name;
  r.is_ca = is_ca;
  r.not_before = 1'750'000'000;
  r.not_after = 1'760'000'000;
  return crypto::issue_certificate(r, key, key, nullptr).value();
}

certificate_folder::found in(const std::string& file, const crypto::certificate& c) {
  return {file, c};
}

/// What the coordinator lists once the changes were made.
bj::array after(const ca_plan& plan, bj::array present = {}) {
  for (const auto& change : plan.changes) {
    present.erase(std::remove_if(present.begin(), present.end(),
                                 [&](const bj::value& one) {
                                   return one.at("name").as_string() == change.name;
                                 }),
                  present.end());
    present.push_back(bj::object{{"name", change.name}, {"object", change.document}});
  }
  return present;
}

std::size_t certificates(const ca_change& change) {
  return change.document.at("certificates").as_array().size();
}

} // namespace

TEST(ca_collection, makes_a_tpm_ca_of_each_maker_and_nothing_the_second_time) {
  certificate_folder folder;
  folder.certificates = {in("AMD/Root/a.cer", made("a")), in("AMD/b.cer", made("b")),
                         in("ST Micro/c.crt", made("c")), in("d.pem", made("d")),
                         in("AMD/ek.cer", made("no CA", false))};
  folder.left_out = {{"NTC/broken.cer", "does not parse"}};
  const auto first = plan_ca_import({}, folder, "TrustedTpm");
  ASSERT_EQ(first.changes.size(), 3U);
  EXPECT_EQ(first.changes[0].name, "AMD");
  EXPECT_EQ(first.changes[0].added, 2U);
  EXPECT_EQ(first.changes[1].name, "ST-Micro");
  EXPECT_EQ(first.changes[2].name, "TrustedTpm");
  ASSERT_EQ(first.left_out.size(), 2U);
  EXPECT_EQ(first.left_out[0].file, "AMD/ek.cer");
  EXPECT_EQ(first.left_out[1].reason, "does not parse");

  const auto again = plan_ca_import(after(first), folder, "TrustedTpm");
  EXPECT_TRUE(again.changes.empty());
  EXPECT_EQ(again.trusted_already, 4U);

  folder.certificates.push_back(in("AMD/new.cer", made("e")));
  const auto newer = plan_ca_import(after(first), folder, "TrustedTpm");
  ASSERT_EQ(newer.changes.size(), 1U);
  EXPECT_EQ(newer.changes[0].added, 1U);
  EXPECT_EQ(certificates(newer.changes[0]), 3U);
}

TEST(ca_collection, divides_a_maker_that_has_too_many) {
  certificate_folder folder;
  for (std::size_t i = 0; i < 2 * tpm_ca_certificates_max + 1; ++i)
    folder.certificates.push_back(in("AMD/" + std::to_string(i), made(std::to_string(i))));
  const auto plan = plan_ca_import({}, folder, "x");
  ASSERT_EQ(plan.changes.size(), 3U);
  EXPECT_EQ(plan.changes[0].name, "AMD");
  EXPECT_EQ(certificates(plan.changes[0]), tpm_ca_certificates_max);
  EXPECT_EQ(plan.changes[2].name, "AMD-3");
  EXPECT_EQ(certificates(plan.changes[2]), 1U);
  EXPECT_TRUE(plan_ca_import(after(plan), folder, "x").changes.empty());
}

// Some maker's CA is relaxed for a reason; no other certificate gets that from having its name.
TEST(ca_collection, leaves_what_an_administrator_decided) {
  const auto own = made("own");
  const auto other = made("other");
  const bj::object relaxed{{"certificates", bj::array{bj::string(own.pem())}},
                           {"profile", "relaxed"},
                           {"crls", bj::array{"CRL"}}};
  const bj::array present{bj::object{{"name", "AMD"}, {"object", relaxed}}};
  certificate_folder folder;
  folder.certificates = {in("AMD/own.cer", own), in("AMD/other.cer", other)};
  const auto plan = plan_ca_import(present, folder, "x");
  EXPECT_EQ(plan.trusted_already, 1U);
  ASSERT_EQ(plan.changes.size(), 1U);
  EXPECT_EQ(plan.changes[0].name, "AMD-2");
  EXPECT_EQ(bj::serialize(plan.changes[0].document),
            bj::serialize(bj::object{{"certificates", bj::array{bj::string(other.pem())}}}));
}

} // namespace custos::cli
