#include "actors/gateway/serving/certificate_ends.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>

namespace custos::gateway::certificate_ends_tests {

namespace {

using ::testing::ElementsAre;

constexpr crypto::unix_seconds now = 1'750'000'000;

crypto::certificate ending(const std::string& name, crypto::unix_seconds end) {
  static const auto key = crypto::generate_p256().value();
  crypto::certificate_request r;
  r.common_name = name;
  r.not_before = now - 1'000'000;
  r.not_after = end;
  return crypto::issue_certificate(r, key, key, nullptr).value();
}

tpm_ca maker(const std::string& name, const std::vector<crypto::unix_seconds>& ends) {
  tpm_ca out{name, {}};
  for (const auto end : ends)
    out.certificates.push_back(ending("ca", end).der());
  return out;
}

std::vector<std::string> texts(const std::vector<certificate_end>& all) {
  std::vector<std::string> out;
  for (const auto& one : all)
    out.push_back(one.kind + " " + one.name + " " + std::to_string(one.ends - now));
  return out;
}

class certificate_ends_test : public ::testing::Test {
protected:
  certificate_ends_test() {
    key_provider p;
    p.name = "disk";
    p.client_certificate = ending("custos-disk", now + 10).pem() + ending("above", now + 1).pem();
    p.trusted_peer_certificates = {ending("kms1", now + 20).pem(), ending("kms1", now + 30).pem(),
                                   ending("kms2", now + 5).pem()};
    config.key_providers["disk"] = p;
    key_provider native;
    native.name = "lab";
    config.key_providers["lab"] = native;
  }
  config_snapshot config;
};

} // namespace

TEST_F(certificate_ends_test, are_known_of_providers_and_their_key_servers) {
  EXPECT_THAT(
      texts(configured_ends(config, now)),
      ElementsAre("provider-client disk 10", "key-server disk/kms1 30", "key-server disk/kms2 5"));
}

TEST_F(certificate_ends_test, name_the_next_of_a_makers_collection) {
  config.key_providers = {};
  config.tpm_cas["a"] = maker("a", {now - 5, now + 90, now + 70});
  config.tpm_cas["b"] = maker("b", {now - 50, now - 20, now - 30});
  EXPECT_THAT(texts(configured_ends(config, now)), ElementsAre("tpm-ca a 70", "tpm-ca b -20"));
  config.settings.ek_certificate_dates = certificate_dates::ek_may_expire;
  EXPECT_EQ(configured_ends(config, now).size(), 2U) << "the makers' own still count";
  config.settings.ek_certificate_dates = certificate_dates::any_may_expire;
  EXPECT_TRUE(configured_ends(config, now).empty());
  config.settings.ek_certificate_dates = certificate_dates::enforced;
  config.settings.require_certificate_validation = false;
  EXPECT_EQ(configured_ends(config, now).size(), 2U) << "keys that are not listed need them";
  config.settings.require_endorsement_keys = true;
  EXPECT_TRUE(configured_ends(config, now).empty());
}

TEST_F(certificate_ends_test, are_put_together_anew_for_another_configuration_or_hour) {
  const known_ends known;
  config.fingerprint = "a";
  EXPECT_EQ(known.of(config, now).size(), 3U);
  config.key_providers = {};
  EXPECT_EQ(known.of(config, now).size(), 3U) << "the fingerprint says that nothing changed";
  EXPECT_TRUE(known.of(config, now + 3600).empty());
  config.tpm_cas["a"] = maker("a", {now + 90});
  config.fingerprint = "b";
  EXPECT_EQ(known.of(config, now + 3600).size(), 1U);
}

} // namespace custos::gateway::certificate_ends_tests
