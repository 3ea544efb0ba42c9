#include "actors/keyprovider/gate/impact.hpp"

#include "actors/keyprovider/gate/ownership.hpp"
#include "actors/keyprovider/gate/unmatched_names.hpp"
#include "actors/keyprovider/register/lockout.hpp"

#include <gmock/gmock.h>

namespace custos::keyprovider {

namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

/// A host that attested long ago and has a key of "disk". Tests change `after`.
class impact_test : public ::testing::Test {
protected:
  impact_test() {
    before.tpm_cas["vendor"] = {"vendor", {}};
    before.base_images["web"] = {"web", "12.8", "sha256", {}};
    before.key_providers["disk"].name = "disk";
    before.host_groups["hr"] = {"hr", "", {"web-7"}, {}};
    before.hosts["web-7"] = {"web-7", bytes(32, 0xEE), false};
    after = before;
    host.host = "web-7";
    host.last.at = 1000;
    host.last.accepted = true;
    host.last.image = "web";
    host.last.image_version = "12.8";
    key.host = host.host;
    key.id = "id";
    key.provider = "disk";
    key.seen_ms = 1;
  }

  static indexed_config indexed(const config_snapshot& config) {
    return {std::make_shared<const config_snapshot>(config),
            std::make_shared<const attestation::trust_index>(config)};
  }
  static std::vector<config_command> change_of(object_kind kind, const std::string& name) {
    config_command out;
    out.kind = kind;
    out.name = name;
    return {out};
  }
  protocol::host_effect effect(const attestation::tpm_finding* tpm = nullptr) const {
    change_judge judge(indexed(before), indexed(after).config, change_of(object_kind::denial, "x"));
    auto record = host;
    if (tpm != nullptr) {
      attestation::token_basis basis;
      basis.tpm = tpm->basis;
      record.last.basis = attestation::encode_basis(basis);
    }
    const std::array entries{&key};
    return judge.effect_on(record, entries).effect;
  }
  [[nodiscard]] std::vector<std::string> locked() const {
    const std::array entries{&key};
    return locked_providers(host, nullptr, entries, indexed(after));
  }
  access_rule& rule() { return after.key_providers["disk"].access; }

  config_snapshot before, after;
  host_record host;
  register_entry key;
};

} // namespace

TEST_F(impact_test, names_the_providers_that_a_host_loses_and_gains) {
  EXPECT_TRUE(effect().is_none());
  rule().images = {"wbe"};
  after.key_providers["new"].name = "new";
  EXPECT_THAT(effect().loses, ElementsAre("disk"));
  EXPECT_THAT(effect().gains, ElementsAre("new"));
  host.last.accepted = false;
  EXPECT_TRUE(effect().is_none());
}

TEST_F(impact_test, counts_a_host_that_leaves_the_group_which_owns_the_keys) {
  before.version.number = cluster_version_owners;
  before.key_providers["disk"].owners.new_keys = "group:hr";
  after = before;
  key.owner_id = to_string(key_owner{owner_kind::group, group_id("hr")});
  EXPECT_THAT(locked(), IsEmpty());
  after.host_groups["hr"].hosts.clear();
  EXPECT_THAT(effect().loses, ElementsAre("disk"));
  EXPECT_THAT(locked(), ElementsAre("disk"));
}

TEST_F(impact_test, judges_a_root_key_in_the_initramfs_and_others_in_the_system) {
  rule().claims["phase"] = {"initramfs"};
  EXPECT_THAT(effect().loses, ElementsAre("disk"));
  EXPECT_THAT(locked(), ElementsAre("disk"));
  key.kind = "root";
  EXPECT_TRUE(effect().is_none());
}

TEST_F(impact_test, knows_the_image_that_a_refused_or_quarantined_host_ran) {
  before.hosts["web-7"].quarantined = after.hosts["web-7"].quarantined = true;
  after.base_images.erase("web");
  EXPECT_TRUE(effect().ran_image);
  host.earlier_acceptance = std::make_shared<const host_verdict>(std::exchange(host.last, {}));
  EXPECT_TRUE(effect().ran_image);
}

TEST_F(impact_test, doubts_a_verdict_of_an_earlier_release) {
  after.settings.require_crls = true;
  change_judge judge(indexed(before), indexed(after).config,
                     change_of(object_kind::settings, "settings"));
  const auto outcome = judge.effect_on(host, {});
  EXPECT_TRUE(outcome.wants_evidence);
  EXPECT_FALSE(outcome.effect.is_none());
}

TEST_F(impact_test, matches_a_denial_by_certificate_or_says_that_it_cannot) {
  after.denials["x"].name = "x";
  after.denials["x"].manufacturer = "id:00001014";
  EXPECT_TRUE(effect().is_tpm_unknown);
  attestation::tpm_finding tpm;
  tpm.basis.path.emplace_back();
  tpm.basis.manufacturer = "id:49465800";
  EXPECT_TRUE(effect(&tpm).is_none());
  tpm.basis.manufacturer = "id:00001014";
  EXPECT_THAT(effect(&tpm).denials, ElementsAre("x"));
  EXPECT_THAT(effect(&tpm).loses, ElementsAre("disk"));
}

TEST_F(impact_test, finds_no_lockout_that_an_administrator_has_chosen) {
  rule().hosts = {"db-1"};
  EXPECT_THAT(locked(), ElementsAre("disk"));
  after.hosts["web-7"].quarantined = true;
  EXPECT_THAT(locked(), IsEmpty());
  after.hosts["web-7"].quarantined = false;
  key.forgotten_ms = 2;
  EXPECT_THAT(locked(), IsEmpty());
  key.forgotten_ms = 0;
  after.key_revocations["id"] = {};
  EXPECT_THAT(locked(), IsEmpty());
}

TEST_F(impact_test, reports_names_that_match_nothing) {
  rule().images = {"web", "wbe"};
  rule().host_groups = {"hr", "rh"};
  rule().claims["image_version"] = {"12.8", "13"};
  rule().hosts = {"web-7", "wbe-7"};
  rule().host_patterns = {"web-*", "db-*"};
  const auto changes = change_of(object_kind::key_provider, "disk");
  std::vector<std::string> messages;
  for (const auto& one : unmatched_in(changes, after))
    messages.push_back(one.message);
  EXPECT_THAT(messages,
              ElementsAre("there is no image wbe: did you mean web?",
                          "there is no host group rh: did you mean hr?",
                          ::testing::StartsWith("there is no image version 13"),
                          "there is no host wbe-7: did you mean web-7?", "no host matches db-*"));
  rule().hosts.assign(1000, "nobody");
  EXPECT_EQ(unmatched_in(changes, after).size(), protocol::unmatched_names_max);
}

} // namespace custos::keyprovider
