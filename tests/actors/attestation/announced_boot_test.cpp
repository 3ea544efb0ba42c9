#include "actors/attestation/verifier/verifier_actor.hpp"
#include "cluster/config/common_version.hpp"
#include "cluster/config/config_store_actor.hpp"
#include "messages/configuration/config_codec.hpp"
#include "tests/actors/cluster/single_node.hpp"
#include "tests/actors/deterministic.hpp"
#include "tests/unit/actors/attestation/announced_boot.hpp"
#include "tests/unit/adapters/crypto/authenticode_maker.hpp"

#include <gmock/gmock.h>

// A host announces what it will boot next, and boots it.
namespace custos::attestation {
namespace {

using namespace test;
using testing::HasSubstr;

class announced_boot_test : public custos::test::deterministic {
protected:
  announced_boot_test() {
    auto spawned =
        cluster::spawn_config_store_scheduled(system, cluster::test::alone(disk, cell, ticks()));
    EXPECT_TRUE(spawned);
    store = own(*spawned);
    advance(cluster::test::election_time);
    EXPECT_TRUE(ask<config_applied>(store, cluster::raise_to(cluster::cluster_version_newest)));
    put(object_kind::endorsement_key, "ek",
        R"({"spki_sha256":")" + crypto::hex(crypto::sha256(s.enrolled.ek_spki)) + "\"}");
    verifiers = spawn_verifiers(
        system, 1, {s.keys, cell, [] { return now; }, counters, shared, store, {}, "node:n1"});
    for (const auto& v : verifiers)
      own(v);
  }

  static bytes boot(const std::string& name) {
    return recorded("machines/debian-12-updates/" + name + ".bin");
  }
  void put(object_kind kind, const std::string& name, const std::string& document) {
    config_command c;
    c.kind = kind;
    c.name = name;
    c.document = document;
    const auto applied = ask<config_applied>(store, c);
    ASSERT_TRUE(applied) << applied.failure().field << " " << applied.failure().message;
  }
  /// What the host boots now is accepted; with an update rule, what this signer signs, too.
  void accept_image(bool updates) {
    auto image = s.image();
    if (updates)
      image.updates = update_rule{{ca.cert.der()}, {}};
    put(object_kind::base_image, "good", cluster::write_object(image));
  }
  result<attestation_granted> attest(const evidence& e) {
    return ask<attestation_granted>(verifiers.front(), e);
  }
  /// Attests with what runs, and announces the new kernel.
  result<attestation_granted> announce() {
    auto d = s.begin();
    d.e.next_boot = announced(boot("6.12.121-after-upgrade"));
    for (const auto& e : d.e.next_boot->events)
      if (e.pcr == 4)
        d.e.next_boot->signatures = {crypto::test::sign_program(e.digest, ca)};
    return attest(s.sign(d));
  }
  void reboot_into(const std::string& name) { s.log = boot(name); }

  scene s{boot("6.1.0-59"), ak_kind::p256, {crypto::hash_alg::sha256}};
  const crypto::test::signer ca = crypto::test::make_signer("Test Secure Boot CA");
  std::shared_ptr<config_cell> cell = std::make_shared<config_cell>();
  std::shared_ptr<rocksdb::kv_store> disk = rocksdb::make_memory_store();
  std::shared_ptr<verdict_counters> counters = std::make_shared<verdict_counters>();
  verifier_shared shared;
  config_store_api store;
  std::vector<verifier_api> verifiers;
};

TEST_F(announced_boot_test, a_host_boots_what_it_announced) {
  accept_image(true);
  const auto granted = announce();
  ASSERT_TRUE(granted) << granted.failure().message;
  EXPECT_FALSE(granted->token.empty());
  ASSERT_TRUE(granted->next_boot);
  EXPECT_TRUE(granted->next_boot->accepted) << granted->next_boot->detail;
  EXPECT_THAT(granted->next_boot->detail, HasSubstr("kernel 6.1.0-59 -> 6.12.121+deb12"));
  EXPECT_TRUE(attest(s.good())) << "it may go on with what runs";
  reboot_into("6.12.121-after-upgrade");
  const auto after = attest(s.good());
  ASSERT_TRUE(after) << after.failure().message;
  EXPECT_EQ(after->image, "good");
  const auto last = shared.hosts->find(host)->last;
  EXPECT_EQ(last.accepted_boot, cell->load()->boots.at(host).boots.back().id);
  // Only this one: another kernel that somebody signed was not announced.
  reboot_into("6.1.0-58-by-menu");
  EXPECT_EQ(attest(s.good()).failure().check, "base-image");
}

TEST_F(announced_boot_test, what_another_host_announced_is_not_accepted_of_this_one) {
  accept_image(true);
  ASSERT_TRUE(announce()->next_boot->accepted);
  scene other(boot("6.12.121-after-upgrade"), ak_kind::p256, {crypto::hash_alg::sha256});
  other.keys = s.keys;
  other.enrolled.host = "other";
  put(object_kind::endorsement_key, "other",
      R"({"spki_sha256":")" + crypto::hex(crypto::sha256(other.enrolled.ek_spki)) + "\"}");
  EXPECT_EQ(attest(other.good()).failure().check, "base-image");
}

TEST_F(announced_boot_test, without_a_rule_a_person_has_to_approve) {
  accept_image(false);
  const auto granted = announce();
  ASSERT_TRUE(granted) << granted.failure().message;
  EXPECT_FALSE(granted->token.empty()) << "what runs is in order";
  ASSERT_TRUE(granted->next_boot);
  EXPECT_FALSE(granted->next_boot->accepted);
  EXPECT_THAT(granted->next_boot->detail, HasSubstr("accepts no updates"));
  ASSERT_TRUE(cell->load()->boots.contains(host));
  const auto stored = cell->load()->boots.find(host)->second;
  EXPECT_TRUE(stored.waiting && stored.boots.empty());
  reboot_into("6.12.121-after-upgrade");
  EXPECT_EQ(attest(s.good()).failure().check, "base-image");
  // The person reads what differs.
  EXPECT_THAT(shared.hosts->find(host)->last.change,
              testing::StartsWith("kernel 6.1.0-59 -> 6.12.121+deb12, a different initrd; "
                                  "firmware, Secure Boot and boot loader "
                                  "are equal [digest "));
}

} // namespace
} // namespace custos::attestation
