#include "actors/attestation/hosts/reappraisal.hpp"
#include "actors/attestation/verifier/verifier_core.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

// What a node remembers of a host: its binding, its clock, its last verdict, its evidence.
namespace custos::attestation {
namespace {

using namespace test;

class known_host_test : public testing::Test {
protected:
  scene s{recorded("eventlogs/rhel8-uefi.bin")};
  verifier_shared shared;
  std::vector<std::shared_ptr<const kept_evidence>> kept;
  std::unique_ptr<verifier_core> core;

  known_host_test() {
    s.freeze();
    shared.changed = [this](const host_id& id, std::shared_ptr<const kept_evidence> e) {
      EXPECT_EQ(id, host);
      if (e)
        kept.push_back(std::move(e));
    };
    core = std::make_unique<verifier_core>(s.keys, shared);
  }
  std::string check_of(const evidence& e, std::int64_t at = now) {
    const auto found = core->appraise(e, s.config, at);
    return found ? "" : found.failure().check;
  }
  std::string check_of(const draft& d, std::int64_t at = now) { return check_of(s.sign(d), at); }
  host_record record() const { return *shared.hosts->find(host); }
  void reconfigure() { s.config = std::make_shared<config_snapshot>(*s.config); }
};

TEST_F(known_host_test, says_whether_it_is_bound) {
  EXPECT_TRUE(must(core->appraise(s.good(), s.config, now)).unbound);
  s.bind();
  EXPECT_FALSE(must(core->appraise(s.good(), s.config, now)).unbound);
  reconfigure();
  s.config->hosts[host].ak_name = bytes(34, 9);
  EXPECT_EQ(check_of(s.good()), "host-binding");
  reconfigure();
  s.config->hosts[host].ak_name.clear();
  EXPECT_EQ(check_of(s.good()), "") << "bound by hand, to the endorsement key only";
}

/// The AK that was certified is the AK that must have signed; another of the same host is another.
TEST_F(known_host_test, cve2022_1053_another_ak_of_the_same_host) {
  s.bind();
  const software_tpm other(ak_kind::p256);
  auto e = s.good();
  e.signature = other.sign(e.quote);
  EXPECT_EQ(check_of(e), "quote-signature");
  auto enrolled = s.enrolled;
  enrolled.ak = must(tpm::parse_public(other.ak_public));
  auto d = s.begin();
  d.e.ak_certificate =
      must(issue_ak_certificate(enrolled, s.keys->ak_ca_key, s.keys->ak_ca_certificate)).der();
  d.e.quote = tpm::test::quote_bytes(d.quote);
  d.e.signature = other.sign(d.e.quote);
  EXPECT_EQ(check_of(d.e), "host-binding") << "certified, but not the one the host is bound to";
}

TEST_F(known_host_test, clock_of_the_quote) {
  auto d = s.begin();
  d.quote.clock = 5000;
  EXPECT_EQ(check_of(d), "");
  d = s.begin();
  d.quote.clock = 4999;
  EXPECT_EQ(check_of(d), "clock");
  d = s.begin();
  d.quote.clock = 100;
  d.quote.reset_count = 8;
  d.quote.restart_count = 0;
  EXPECT_EQ(check_of(d), "") << "a reboot";
  EXPECT_EQ(shared.hosts->standing(host)->reset_count, 8U);
  d = s.begin();
  d.quote.clock = 6000;
  EXPECT_EQ(check_of(d), "clock") << "a quote of the boot before";
  EXPECT_EQ(shared.hosts->standing(host)->reset_count, 8U);
}

TEST_F(known_host_test, a_clock_that_is_audited_only_leaves_a_finding) {
  reconfigure();
  s.config->settings.require_safe_clock = true;
  auto d = s.begin();
  d.quote.safe = 0;
  EXPECT_EQ(check_of(d), "clock");
  reconfigure();
  s.config->settings.audit_only = {"clock"};
  d = s.begin();
  d.quote.safe = 0;
  const auto found = must(core->appraise(s.sign(d), s.config, now));
  ASSERT_EQ(found.boot.findings.size(), 1U);
  EXPECT_EQ(found.boot.findings[0].check, "clock");
  EXPECT_EQ(record().last.findings.size(), 1U);
}

/// A bad signature shows at once; it does not end tokens, since anybody could have sent it.
TEST_F(known_host_test, cve2023_3674_a_failure_is_on_record_at_once) {
  EXPECT_EQ(check_of(s.good()), "");
  EXPECT_TRUE(record().last.accepted);
  auto e = s.good();
  e.signature.back() ^= 1;
  EXPECT_EQ(check_of(e, now + 1), "quote-signature");
  EXPECT_FALSE(record().last.accepted);
  EXPECT_EQ(record().last.check, "quote-signature");
  EXPECT_EQ(record().last.at, now + 1);
  EXPECT_EQ(record().failed_since, 0);
  EXPECT_EQ(record().last_attested, now);
}

TEST_F(known_host_test, a_changed_boot_ends_the_hosts_standing) {
  EXPECT_EQ(check_of(s.good()), "");
  reconfigure();
  s.config->base_images.at("good").pcrs.at(4).events.back().digest.back() ^= 1;
  EXPECT_EQ(check_of(s.good(), now + 5), "base-image");
  EXPECT_EQ(record().failed_since, now + 5);
  EXPECT_EQ(record().last.pcr, 4U);
  EXPECT_TRUE(record().last.event);
}

/// One verifier is at work on evidence while another one judges what the host sent after it.
TEST_F(known_host_test, an_older_verdict_comes_late_and_changes_nothing) {
  verifier_core other(s.keys, shared);
  const auto good = s.good();
  auto changed = s.begin();
  changed.e.event_log.pop_back();
  const auto bad = s.sign(changed);
  const auto last = s.good();
  // Told of evidence that is new: its clock has been seen, and it has no verdict yet.
  std::function<void()> meanwhile = [&] {
    EXPECT_EQ(other.appraise(bad, s.config, now + 1).failure().check, "event-log-malformed");
  };
  shared.changed = [&](const host_id&, const std::shared_ptr<const kept_evidence>& e) {
    if (e && meanwhile)
      std::exchange(meanwhile, nullptr)();
  };
  core = std::make_unique<verifier_core>(s.keys, shared);
  EXPECT_EQ(check_of(good, now + 2), "");
  EXPECT_EQ(record().failed_since, now + 1);
  EXPECT_EQ(record().last.check, "event-log-malformed");
  EXPECT_EQ(check_of(last, now + 3), "");
  EXPECT_EQ(record().failed_since, 0);
  EXPECT_TRUE(record().last.accepted);
}

TEST_F(known_host_test, a_late_refusal_of_an_older_quote_changes_nothing) {
  verifier_core other(s.keys, shared);
  auto changed = s.begin();
  changed.e.event_log.pop_back();
  const auto bad = s.sign(changed);
  const auto good = s.good();
  std::function<void()> meanwhile = [&] { EXPECT_TRUE(other.appraise(good, s.config, now + 1)); };
  shared.changed = [&](const host_id&, const std::shared_ptr<const kept_evidence>& e) {
    if (e && meanwhile)
      std::exchange(meanwhile, nullptr)();
  };
  core = std::make_unique<verifier_core>(s.keys, shared);
  EXPECT_EQ(check_of(bad, now + 2), "event-log-malformed");
  EXPECT_EQ(record().failed_since, 0);
  EXPECT_TRUE(record().last.accepted);
}

TEST_F(known_host_test, a_name_alone_leaves_no_record) {
  auto e = s.good();
  e.ak_certificate.back() ^= 1;
  EXPECT_EQ(check_of(e), "ak-certificate");
  EXPECT_FALSE(shared.hosts->find(host));
  auto other = s.good();
  other.host = "victim";
  EXPECT_EQ(check_of(other), "ak-certificate");
  EXPECT_FALSE(shared.hosts->find("victim"));
}

TEST_F(known_host_test, evidence_is_kept_once) {
  EXPECT_EQ(check_of(s.good()), "");
  EXPECT_EQ(check_of(s.good()), "");
  ASSERT_EQ(kept.size(), 1U);
  EXPECT_EQ(kept[0]->event_log, s.log);
  EXPECT_FALSE(record().evidence_sha256.empty());
}

TEST_F(known_host_test, watched_images_decide_nothing) {
  reconfigure();
  s.config->base_images["watched"] = s.image();
  s.config->base_images["watched"].audit_only = true;
  s.config->base_images["watched"].name = "watched";
  s.config->base_images["watched-too"] = s.config->base_images.at("watched");
  s.config->base_images["watched-too"].name = "watched-too";
  s.config->base_images["watched-too"].pcrs.at(4).events.back().digest.back() ^= 1;
  const auto found = must(core->appraise(s.good(), s.config, now));
  EXPECT_EQ(found.image->name, "good");
  EXPECT_EQ(found.boot.watched,
            (std::vector<watched_image>{{"watched", true}, {"watched-too", false}}));
  reconfigure();
  s.config->base_images.erase("good");
  EXPECT_EQ(check_of(s.good()), "base-image") << "a watched image grants nothing";
}

TEST_F(known_host_test, demands_of_secure_boot) {
  reconfigure();
  auto& image = s.config->base_images["good"];
  image.secure_boot = secure_boot_demand{};
  const auto found = must(core->appraise(s.good(), s.config, now));
  EXPECT_EQ(found.boot.secure_boot, true) << "the recorded machine had it on";
  reconfigure();
  s.config->base_images["good"].secure_boot->enabled = false;
  EXPECT_EQ(check_of(s.good()), "secure-boot");
  reconfigure();
  s.config->settings.audit_only = {"secure-boot"};
  const auto audited = must(core->appraise(s.good(), s.config, now));
  ASSERT_EQ(audited.boot.findings.size(), 1U);
  EXPECT_EQ(audited.boot.findings[0].check, "secure-boot");
  reconfigure();
  s.config->settings.audit_only.clear();
  s.config->base_images["good"].secure_boot = secure_boot_demand{true, {}, {bytes(32, 0x77)}};
  EXPECT_EQ(check_of(s.good()), "secure-boot") << "dbx lacks what it must hold";
}

TEST_F(known_host_test, an_ima_log_that_is_demanded) {
  reconfigure();
  ima_policy policy;
  policy.ignored = {"/usr"};
  s.config->base_images["good"].ima = policy;
  const auto e = s.good();
  const auto found = core->appraise(e, s.config, now);
  ASSERT_FALSE(found);
  EXPECT_EQ(found.failure().check, "ima-log");
  EXPECT_EQ(found.failure().field, "/ima_log");
}

TEST_F(known_host_test, kept_values_need_not_be_grouped_by_bank) {
  EXPECT_EQ(check_of(s.good()), "");
  auto mixed = *kept.at(0);
  auto other = mixed.pcrs.front();
  other.bank = static_cast<std::uint16_t>(crypto::hash_alg::sha512);
  other.value = bytes(64, 0);
  mixed.pcrs.insert(mixed.pcrs.begin() + 1, other);
  reconfigure();
  s.config->settings.allow_unextended_banks = true;
  const auto again = reappraise(mixed, make_context(s.config, s.keys->ak_ca_certificate, now));
  ASSERT_TRUE(again) << again.failure().message;
  EXPECT_EQ(again->image->name, "good");
}

TEST_F(known_host_test, kept_evidence_is_judged_again) {
  EXPECT_EQ(check_of(s.good()), "");
  ASSERT_EQ(kept.size(), 1U);
  const auto present = make_context(s.config, s.keys->ak_ca_certificate, now);
  const auto again = reappraise(*kept[0], present);
  ASSERT_TRUE(again) << again.failure().message;
  EXPECT_EQ(again->image->name, "good");

  auto changed = std::make_shared<config_snapshot>(*s.config);
  changed->base_images.at("good").pcrs.at(4).events.back().digest.back() ^= 1;
  const auto outcome =
      simulate(*kept[0], present, make_context(changed, s.keys->ak_ca_certificate, now));
  EXPECT_TRUE(outcome.before.ok());
  ASSERT_FALSE(outcome.after.ok());
  EXPECT_EQ(outcome.after.failure().check, "base-image");
  const auto shown = outcome.document();
  EXPECT_EQ(shown.at("after").at("check").as_string(), "base-image");
  EXPECT_EQ(shown.at("before").at("image").as_string(), "good");

  auto distrusted = std::make_shared<config_snapshot>(*s.config);
  distrusted->endorsement_keys.clear();
  distrusted->base_images.clear();
  EXPECT_EQ(reappraise(*kept[0], make_context(distrusted, s.keys->ak_ca_certificate, now))
                .failure()
                .check,
            "ek-not-trusted")
      << "judged before what it booted: the coordinator's dry runs rely on it";
  auto quarantined = std::make_shared<config_snapshot>(*s.config);
  s.bind();
  quarantined->hosts[host] = s.config->hosts.at(host);
  quarantined->hosts[host].quarantined = true;
  EXPECT_EQ(reappraise(*kept[0], make_context(quarantined, s.keys->ak_ca_certificate, now))
                .failure()
                .check,
            "host-quarantined");
}

} // namespace
TEST_F(known_host_test, a_former_ca_vouches_only_for_a_key_that_the_binding_names) {
  auto rekeyed = std::make_shared<verifier_keys>(*s.keys);
  rekeyed->ak_ca_key = must(crypto::generate_p256());
  rekeyed->former_ak_cas = {s.keys->ak_ca_certificate};
  core = std::make_unique<verifier_core>(rekeyed, shared);
  EXPECT_EQ(check_of(s.good()), "ak-certificate");
  s.bind();
  EXPECT_EQ(check_of(s.good()), "");
  reconfigure();
  s.config->hosts[host].ak_name.clear();
  EXPECT_EQ(check_of(s.good()), "ak-certificate");
}

} // namespace custos::attestation
