#include "actors/keyprovider/gate/host_access.hpp"

#include <gmock/gmock.h>

// Why a host gets no keys, as an administrator is told.
namespace custos::keyprovider::host_access_tests {

namespace {

using ::testing::HasSubstr;

constexpr std::int64_t now = 1'800'000'000;

/// An attested host that gets keys of "disk". Each test spoils one thing.
class host_access_test : public ::testing::Test {
protected:
  host_access_test() {
    config.settings.token_life_s = 3600;
    config.tpm_cas["vendor"] = {"vendor", {}};
    config.base_images["web"] = {"web", "12.8", "sha256", {}};
    config.key_providers["disk"].name = "disk";
    bind(false);
    host.host = "web-7";
    host.ak_name = bytes(34, 0x0B);
    host.last.at = now - 60;
    host.last.accepted = true;
    host.last.image = "web";
    host.last.image_version = "12.8";
    host.last.secure_boot = true;
  }
  void bind(bool quarantined) { config.hosts["web-7"] = {"web-7", bytes(32, 0xEE), quarantined}; }
  access_rule& rule() { return config.key_providers["disk"].access; }

  /// Nothing refuses it: all is empty.
  access_refusal refused() {
    const auto judged =
        judge_host_access(host, "disk", config, attestation::trust_index(config), now);
    EXPECT_TRUE(judged);
    return judged && *judged ? **judged : access_refusal{};
  }

  config_snapshot config;
  host_record host;
};

} // namespace

TEST_F(host_access_test, is_given_where_nothing_refuses) {
  EXPECT_EQ(refused().check, "");
  rule().hosts = {"web-7"};
  rule().images = {"web"};
  rule().claims["secure_boot"] = {"true"};
  EXPECT_EQ(refused().check, "");
}

TEST_F(host_access_test, names_the_part_of_the_rule) {
  rule().images = {"db", "mail"};
  auto why = refused();
  EXPECT_EQ(why.check, "gate-access");
  EXPECT_EQ(why.field, "/access/images");
  EXPECT_EQ(why.value, "web");
  EXPECT_THAT(why.message, HasSubstr("db, mail"));

  rule() = {};
  rule().host_patterns = {"db-*"};
  rule().host_groups = {"databases"};
  why = refused();
  EXPECT_EQ(why.field, "/access/hosts");
  EXPECT_THAT(why.message, HasSubstr("the patterns db-*, the host groups databases"));

  rule() = {};
  rule().claims["secure_boot"] = {"true"};
  host.last.secure_boot = false;
  why = refused();
  EXPECT_EQ(why.field, "/access/claims/secure_boot");
  EXPECT_EQ(why.value, "false");
  host.last.secure_boot.reset();
  EXPECT_EQ(refused().value, "") << "it was not judged";
}

TEST_F(host_access_test, needs_a_token_that_is_still_good) {
  host.last.at = now - 3600;
  EXPECT_EQ(refused().check, "gate-token");
  host.last = {};
  EXPECT_EQ(refused().check, "gate-token") << "it was never judged";
  host.last.at = now;
  host.last.check = "base-image";
  host.last.message = "no base image matches";
  const auto why = refused();
  EXPECT_EQ(why.check, "base-image");
  EXPECT_THAT(why.message, HasSubstr("no base image matches"));
}

TEST_F(host_access_test, ends_with_a_quarantine_whatever_the_last_verdict_was) {
  bind(true);
  EXPECT_THAT(refused().message, HasSubstr("quarantined"));
  host.last.accepted = false;
  host.last.check = "base-image";
  EXPECT_THAT(refused().message, HasSubstr("quarantined"));
}

TEST_F(host_access_test, is_judged_by_the_configuration_of_now) {
  config.base_images["web"].version = "12.9";
  EXPECT_EQ(refused().check, "gate-image");
  config.base_images["web"].version = "12.8";
  config.tpm_cas.clear();
  EXPECT_EQ(refused().check, "gate-host");
  config.settings.services_enabled = false;
  EXPECT_EQ(refused().check, "services-disabled");
}

TEST_F(host_access_test, is_asked_of_a_provider_that_there_is) {
  const auto judged =
      judge_host_access(host, "tape", config, attestation::trust_index(config), now);
  ASSERT_FALSE(judged);
  EXPECT_EQ(judged.failure().code, errc::not_found);
  EXPECT_EQ(judged.failure().field, "provider");
}

} // namespace custos::keyprovider::host_access_tests
