// Virtual hosts before the real verifier: what they say has to pass every check.

#include "bench/load/virtual_host.hpp"

#include "actors/attestation/verifier/verifier_core.hpp"
#include "adapters/tpm/structures.hpp"
#include "bench/load/boot_log.hpp"
#include "bench/load/boot_record.hpp"
#include "bench/load/ek_authority.hpp"
#include "messages/protocol/gateway/wire.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"

#include <gtest/gtest.h>

namespace custos::load {

namespace {

using attestation::test::must;
using attestation::test::now;

constexpr std::array both_banks{crypto::hash_alg::sha256, crypto::hash_alg::sha384};

/// A cluster that trusts the maker of the hosts' TPMs and knows what they boot.
class load_host : public testing::TestWithParam<ak_kind> {
protected:
  virtual_host make(const std::string& name) {
    const auto ak =
        GetParam() == ak_kind::p256 ? crypto::generate_p256() : crypto::generate_rsa(2048);
    auto device = must(virtual_tpm::of(must(crypto::generate_p256()), must(ak)));
    auto certificate = must(maker.issue(device.ek()));
    const auto transport = must(crypto::generate_p256());
    crypto::certificate_request r;
    r.common_name = name;
    r.not_after = now + 1000;
    return must(virtual_host::of({name, std::move(device), std::move(certificate),
                                  must(crypto::issue_certificate(r, transport, transport, nullptr)),
                                  transport},
                                 booted, 7));
  }

  result<void> enrol(virtual_host& host) {
    CUSTOS_TRY(const auto body, host.enrolment_request());
    CUSTOS_TRY(const auto request, gateway::decode_attestation_key_request(body));
    CUSTOS_TRY(const auto issued, verifier.issue_attestation_key(request, config, now));
    return host.take_enrolment(gateway::encode_attestation_key_issued(issued));
  }

  std::string challenge() {
    return gateway::encode_challenge(verifier.make_challenge(config, now));
  }

  result<void> attest(virtual_host& host) {
    CUSTOS_TRY(const auto quoted, host.quote(challenge()));
    CUSTOS_TRY(const auto evidence, gateway::decode_evidence(host.evidence(quoted)));
    CUSTOS_TRY(const auto found, verifier.appraise(evidence, config, now));
    if (found.unbound) {
      auto next = std::make_shared<config_snapshot>(*config);
      next->hosts[host.name()] = {host.name(), to_bytes(found.claims.ek_spki_sha256), false,
                                  found.claims.ak_name};
      config = next;
    }
    CUSTOS_TRY(const auto granted, verifier.issue(found, evidence, config, now));
    return host.take_token(gateway::encode_attestation_granted(granted));
  }

  std::shared_ptr<const config_snapshot> configure() {
    auto out = std::make_shared<config_snapshot>();
    out->tpm_cas["load"] = {"load", {maker.certificate().der()}};
    const auto log = must(eventlog::parse(booted->event_log()));
    auto image = must(attestation::image_from_log(log, crypto::hash_alg::sha256,
                                                  attestation::default_pcrs, "good", "1"));
    image.secure_boot = secure_boot_demand{};
    out->base_images["good"] = std::move(image);
    return out;
  }

  ek_authority maker = must(ek_authority::make(now));
  std::shared_ptr<const boot_record> booted =
      std::make_shared<const boot_record>(must(boot_record::of(make_boot_log(both_banks))));
  std::shared_ptr<const config_snapshot> config = configure();
  attestation::verifier_core verifier{attestation::test::make_cluster()};
};

std::string message_of(const result<void>& r) {
  return r ? "" : r.failure().check + ": " + r.failure().message;
}

TEST_P(load_host, enrols_and_attests_as_long_as_it_likes) {
  auto host = make("load-000001");
  EXPECT_FALSE(host.enrolled());
  ASSERT_EQ(message_of(enrol(host)), "");
  EXPECT_TRUE(host.enrolled());
  ASSERT_EQ(message_of(attest(host)), "");
  EXPECT_FALSE(host.token().empty());
  EXPECT_GT(host.token_expires(), now);
  ASSERT_EQ(message_of(attest(host)), "");
  host.reboot();
  EXPECT_TRUE(host.token().empty());
  ASSERT_EQ(message_of(attest(host)), "");
}

TEST_P(load_host, evidence_is_what_the_encoder_of_hosts_makes) {
  auto host = make("load-000001");
  ASSERT_EQ(message_of(enrol(host)), "");
  const auto given = verifier.make_challenge(config, now);
  const auto quoted = must(host.quote(gateway::encode_challenge(given)));
  const auto body = host.evidence(quoted);
  const auto read = must(gateway::decode_evidence(body));
  EXPECT_EQ(read.ticket, given.ticket);
  EXPECT_EQ(read.event_log, booted->event_log());
  EXPECT_EQ(must(gateway::encode_evidence(read)), body);
  EXPECT_EQ(gateway::encode_renewal(read), host.renewal(quoted));
}

TEST_P(load_host, another_hosts_credential_does_not_open) {
  auto host = make("load-000001");
  auto other = make("load-000002");
  const auto request =
      must(gateway::decode_attestation_key_request(must(other.enrolment_request())));
  const auto issued = must(verifier.issue_attestation_key(request, config, now));
  const auto refused = host.take_enrolment(gateway::encode_attestation_key_issued(issued));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.failure().code, errc::crypto_failure);
  EXPECT_FALSE(host.enrolled());
}

TEST_P(load_host, bad_answers_are_errors) {
  auto host = make("load-000001");
  EXPECT_FALSE(host.quote(challenge())); // not enrolled
  EXPECT_FALSE(host.take_enrolment("{}"));
  EXPECT_FALSE(
      host.take_enrolment(gateway::encode_attestation_key_issued({{0, 9, 1}, {0, 9}, {1}})));
  ASSERT_EQ(message_of(enrol(host)), "");
  EXPECT_FALSE(host.quote("{}"));
  EXPECT_FALSE(host.quote(gateway::encode_challenge({bytes(32, 1), "a\"b", 1})));
  EXPECT_FALSE(host.take_token("{\"token\":\"a b\"}"));
  EXPECT_TRUE(host.token().empty());
}

INSTANTIATE_TEST_SUITE_P(kinds, load_host, testing::Values(ak_kind::p256, ak_kind::rsa2048),
                         [](const auto& kind) { return std::string(to_string(kind.param)); });

TEST(load_boot_log, looks_like_a_machine_of_the_field) {
  const auto log = make_boot_log(both_banks);
  const auto parsed = must(eventlog::parse(log));
  EXPECT_GT(parsed.events.size(), 90U);
  EXPECT_LT(parsed.events.size(), 120U);
  EXPECT_GT(log.size(), 30'000U);
  EXPECT_LT(log.size(), 50'000U);
  EXPECT_EQ(make_boot_log(both_banks), log);
  EXPECT_LT(make_boot_log(std::array{crypto::hash_alg::sha256}).size(), log.size());
}

TEST(load_tpm, takes_only_keys_that_hosts_have) {
  const auto p256 = must(crypto::generate_p256());
  EXPECT_FALSE(virtual_tpm::of(p256, must(crypto::generate_p384())));
  EXPECT_FALSE(virtual_tpm::of(must(crypto::generate_p384()), p256));
  EXPECT_EQ(must(ak_kind_of("rsa2048")), ak_kind::rsa2048);
  EXPECT_FALSE(ak_kind_of("rsa"));
}

} // namespace

} // namespace custos::load
