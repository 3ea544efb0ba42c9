#include "actors/attestation/boot/accepted_boots.hpp"

#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/hosts/reappraisal.hpp"
#include "actors/attestation/verifier/boot_memory.hpp"
#include "tests/unit/actors/attestation/refusals.hpp"

#include <gmock/gmock.h>

// A host was updated: it boots something else than its image has, and that alone may be accepted of
// it. The attacker is whoever would profit from what was accepted of somebody else, or before.
namespace custos::attestation {
namespace {

using namespace test;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class accepted_boots_test : public testing::Test {
protected:
  accepted_boots_test() {
    s.freeze();
    change_image(4);
  }

  /// From now on the image expects something else in this PCR than the host measures.
  void change_image(std::uint32_t pcr) {
    renew();
    auto& pcrs = s.config->base_images.at("good").pcrs;
    const auto found =
        std::ranges::find_if(pcrs, [pcr](const pcr_policy& p) { return p.pcr == pcr; });
    ASSERT_NE(found, pcrs.end());
    found->events.back().digest.back() ^= 1;
  }
  /// Whoever judges remembers what he read of a configuration.
  void renew() { s.config = std::make_shared<config_snapshot>(*s.config); }

  [[nodiscard]] kept_evidence kept() const {
    kept_evidence out;
    out.host = host;
    out.at = now;
    out.ak_certificate = s.ak_certificate();
    out.pcrs = values_of(s.log, s.banks);
    out.event_log = s.log;
    return out;
  }
  [[nodiscard]] result<accepted_boot> refused_boot() const {
    CUSTOS_TRY(auto refused,
               boot_to_accept(kept(), make_context(s.config, s.keys->ak_ca_certificate, now)));
    return std::move(refused.boot);
  }
  [[nodiscard]] bytes ek() const { return to_bytes(byte_view(crypto::sha256(s.enrolled.ek_spki))); }

  void accept(const std::string& of, const bytes& tpm, const accepted_boot& boot) {
    renew();
    auto& all = s.config->boots[of];
    all.host = of;
    all = with_boot(all, tpm, boot);
  }
  /// What an administrator does who approves it.
  accepted_boot approve() {
    auto boot = must(refused_boot());
    accept(host, ek(), boot);
    return boot;
  }
  void refused(const std::string& check = "base-image") { refusal_of(core, s, s.good(), check); }
  std::string granted() {
    const auto found = core.appraise(s.good(), s.config, now);
    EXPECT_TRUE(found) << found.failure().check << ": " << found.failure().message;
    return found ? found->boot.accepted_boot : "";
  }

  scene s{recorded("eventlogs/rhel8-uefi.bin")};
  verifier_core core{s.keys};
};

accepted_boot named(const std::string& id) {
  accepted_boot out;
  out.id = id;
  return out;
}

std::vector<std::string> ids_of(const host_boots& all) {
  std::vector<std::string> out;
  for (const auto& boot : all.boots)
    out.push_back(boot.id);
  return out;
}

} // namespace

TEST_F(accepted_boots_test, name_only_what_differs) {
  const auto boot = must(refused_boot());
  ASSERT_EQ(boot.pcrs.size(), 1U);
  EXPECT_EQ(boot.pcrs.front().pcr, 4U);
  EXPECT_EQ(boot.pcrs.front().value, values_of(s.log, s.banks, 1U << 4U).front().value);
  EXPECT_EQ(boot.image, "good");
  EXPECT_EQ(boot.id, id_of(boot));
  EXPECT_EQ(boot.id.size(), 16U);
  EXPECT_FALSE(boot.change.empty());
}

TEST_F(accepted_boots_test, let_their_host_in_and_the_verdict_says_so) {
  refused();
  const auto boot = approve();
  EXPECT_EQ(granted(), boot.id);
  EXPECT_EQ(refused_boot().failure().code, errc::not_found) << "there is nothing left to approve";
}

TEST_F(accepted_boots_test, of_another_host_are_worth_nothing) {
  accept("host-8", ek(), must(refused_boot()));
  refused();
}

TEST_F(accepted_boots_test, of_another_tpm_under_the_same_name_are_worth_nothing) {
  accept(host, bytes(32, 7), must(refused_boot()));
  refused();
}

TEST_F(accepted_boots_test, are_refused_once_they_are_withdrawn) {
  const auto old = approve();
  EXPECT_EQ(granted(), old.id);
  auto other = old;
  other.pcrs.front().value.back() ^= 1;
  other.id = id_of(other);
  accept(host, ek(), other);
  EXPECT_EQ(granted(), old.id) << "the one before is accepted as well";
  renew();
  s.config->boots[host] = must(without_boot(s.config->boots[host], old.id));
  refused();
}

TEST_F(accepted_boots_test, excuse_no_other_difference) {
  approve();
  change_image(7);
  refused();
}

TEST_F(accepted_boots_test, end_with_their_image) {
  approve();
  renew();
  s.config->base_images["other"] = s.config->base_images.at("good");
  s.config->base_images["other"].name = "other";
  s.config->base_images.erase("good");
  refused();
}

TEST_F(accepted_boots_test, are_not_made_where_something_else_refuses_the_host) {
  s.config->hosts[host] = {host, ek(), true};
  EXPECT_THAT(refused_boot().failure().message, HasSubstr("host-quarantined"));
  s.config->hosts[host] = {host, bytes(32, 7), false};
  EXPECT_THAT(refused_boot().failure().message, HasSubstr("host-binding"));
  s.config->hosts.erase(host);
  renew();
  s.config->base_images.at("good").secure_boot.emplace();
  s.config->base_images.at("good").secure_boot->enabled = false;
  const auto useless = refused_boot();
  ASSERT_FALSE(useless);
  EXPECT_EQ(useless.failure().code, errc::forbidden);
  EXPECT_THAT(useless.failure().message, HasSubstr("secure-boot"));
}

TEST_F(accepted_boots_test, do_not_excuse_what_the_image_demands_besides) {
  approve();
  renew();
  s.config->base_images.at("good").secure_boot.emplace();
  s.config->base_images.at("good").secure_boot->enabled = false;
  refused("secure-boot");
}

// One memory serves all hosts of a node, and many of them boot the very same.
TEST_F(accepted_boots_test, are_remembered_of_their_host_alone) {
  const auto boot = must(refused_boot());
  const boot_policy policy(*s.config);
  const auto values = values_of(s.log, s.banks);
  std::vector<quoted_bank> banks;
  for (const auto& v : values) {
    if (banks.empty() || static_cast<std::uint16_t>(banks.back().alg) != v.bank)
      banks.push_back({static_cast<crypto::hash_alg>(v.bank), all_pcrs, {}});
    banks.back().values.at(v.pcr) = v.value;
  }
  boot_memory memory;
  const auto judge = [&](const accepted_boot* accepted) {
    attested_boot of;
    of.banks = banks;
    of.event_log = s.log;
    of.accepted = accepted;
    return memory.judge(of, crypto::sha256(s.log), policy, s.config);
  };
  ASSERT_TRUE(judge(&boot));
  EXPECT_TRUE(judge(&boot)) << "remembered";
  EXPECT_EQ(judge(nullptr).failure().check, "base-image");
  auto less = boot; // under the same id, which anybody may have written
  less.pcrs.front().pcr = 5;
  less.pcrs.front().value = to_bytes(byte_view(banks.front().values.at(5)));
  EXPECT_EQ(judge(&less).failure().check, "base-image");
}

TEST(host_boots, keep_the_newest_of_one_tpm) {
  const bytes tpm(32, 1);
  host_boots all;
  for (const auto* id : {"a", "b", "c", "d", "e", "c"})
    all = with_boot(all, tpm, named(id));
  EXPECT_THAT(ids_of(all), ElementsAre("b", "d", "e", "c"));
  EXPECT_EQ(all.revision, 6);
  all = with_boot(all, bytes(32, 2), named("f"));
  EXPECT_THAT(ids_of(all), ElementsAre("f")) << "the others were another TPM's";
  EXPECT_EQ(all.revision, 7) << "what began before still conflicts";
}

TEST(host_boots, are_withdrawn_one_by_one) {
  auto all = with_boot(with_boot({}, bytes(32, 1), named("a")), bytes(32, 1), named("b"));
  all = must(without_boot(all, "a"));
  EXPECT_THAT(ids_of(all), ElementsAre("b"));
  EXPECT_EQ(all.revision, 3);
  EXPECT_EQ(without_boot(all, "a").failure().code, errc::not_found);
}

} // namespace custos::attestation
