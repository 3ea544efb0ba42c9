#include "actors/keyprovider/gate/boot_access.hpp"

#include <gmock/gmock.h>

namespace custos::keyprovider::boot_access_tests {

using testing::ElementsAre;

namespace {

class boot_access_test : public testing::Test {
protected:
  boot_access_test() {
    config.base_images["web"].name = "web";
    config.base_images["web"].secure_boot.emplace();
    config.key_providers["any"].name = "any";
    config.key_providers["lab"].access.images = {"lab"};
    config.key_providers["maker"].access.claims["tpm"] = {"maker"};
    config.key_providers["secure"].access.claims["secure_boot"] = {"true"};
    config.key_providers["two"].access.claims["image_version"] = {"2"};
    config.key_providers["web"].access.images = {"web"};
  }

  [[nodiscard]] std::vector<std::string>
  providers(const std::string& object, const std::string& name, const std::string& version) const {
    return access_with(config, "h", expected_verdict(config, object, name, version), tpms)
        .providers;
  }

  config_snapshot config;
  std::vector<attestation::tpm_basis> tpms = std::vector<attestation::tpm_basis>(1);
};

} // namespace

TEST_F(boot_access_test, follows_the_image_and_its_claims) {
  EXPECT_THAT(providers("web", "web", "1"), ElementsAre("any", "secure", "web"));
}

TEST_F(boot_access_test, knows_a_version_that_does_not_exist_by_its_name) {
  EXPECT_THAT(providers("web-2", "web", "2"), ElementsAre("any", "secure", "two", "web"));
  EXPECT_THAT(providers("lab", "lab", "1"), ElementsAre("any", "lab"));
}

TEST_F(boot_access_test, counts_a_provider_that_admits_one_of_the_possible_tpms) {
  tpms.emplace_back().anchor = bytes(1);
  EXPECT_THAT(providers("lab", "lab", "1"), ElementsAre("any", "lab", "maker"));
}

} // namespace custos::keyprovider::boot_access_tests
