#include "actors/attestation/verifier/verifier_core.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"
#include "tests/unit/adapters/crypto/roca_key.hpp"
#include "tests/unit/adapters/tpm/credential_opener.hpp"
#include "tests/unit/adapters/tpm/ek_certificate_maker.hpp"

#include <gtest/gtest.h>

// POST /attestation/v1/attestation-keys: only the TPM that holds both keys gets the certificate.
namespace custos::attestation {
namespace {

using namespace test;

class ak_enrolment_test : public testing::Test {
protected:
  scene s{recorded("eventlogs/rhel8-uefi.bin")};
  verifier_core core{s.keys};
  tpm::test::credential_opener opener{s.device.ek, tpm::test::ek_template()};

  attestation_key_request request() const {
    attestation_key_request r;
    r.host = host;
    r.ek_public = s.device.ek_public;
    r.ak_public = s.device.ak_public;
    return r;
  }
  result<attestation_key_issued> issue(const attestation_key_request& r) {
    return core.issue_attestation_key(r, s.config, now);
  }
  error refused(const attestation_key_request& r, const std::string& check,
                const std::string& field) {
    const auto issued = issue(r);
    EXPECT_FALSE(issued);
    if (issued)
      return {};
    EXPECT_EQ(issued.failure().check, check) << issued.failure().message;
    EXPECT_EQ(issued.failure().field, field) << issued.failure().message;
    return issued.failure();
  }
  bytes open(const attestation_key_issued& issued) const {
    const auto secret = opener.activate({issued.credential_blob, issued.encrypted_secret},
                                        must(tpm::parse_public(s.device.ak_public)).name);
    if (!secret)
      return {};
    return must(decrypt_ak_certificate(*secret, issued.encrypted_certificate));
  }
};

TEST_F(ak_enrolment_test, the_certificate_is_for_that_host_and_its_keys) {
  const auto issued = issue(request());
  ASSERT_TRUE(issued) << issued.failure().message;
  const auto read = read_ak_certificate(open(*issued), s.keys->ak_ca_key);
  ASSERT_TRUE(read) << read.failure().message;
  EXPECT_EQ(read->host, host);
  EXPECT_EQ(read->ak.marshalled, s.device.ak_public);
  EXPECT_EQ(read->ek_spki, s.device.ek.spki_der());
  EXPECT_LE(read->not_before, now);
  EXPECT_EQ(read->not_after, now + s.config->settings.ak_certificate_life_s);
}

TEST_F(ak_enrolment_test, attests_with_what_it_was_given) {
  auto d = s.begin();
  d.e.ak_certificate = open(must(issue(request())));
  const auto verdict = core.appraise(s.sign(d), s.config, now);
  EXPECT_TRUE(verdict) << verdict.failure().message;
}

TEST_F(ak_enrolment_test, another_tpm_opens_nothing) {
  opener = tpm::test::credential_opener(must(crypto::generate_p256()), tpm::test::ek_template());
  EXPECT_TRUE(open(must(issue(request()))).empty());
}

TEST_F(ak_enrolment_test, a_tpm_without_that_attestation_key_opens_nothing) {
  const auto issued = must(issue(request()));
  const software_tpm other(ak_kind::p256);
  EXPECT_EQ(opener.activate({issued.credential_blob, issued.encrypted_secret},
                            must(tpm::parse_public(other.ak_public)).name),
            std::nullopt);
}

TEST_F(ak_enrolment_test, by_the_vendors_chain) {
  const tpm::test::vendor maker;
  s.config->endorsement_keys.clear();
  s.config->tpm_cas["vendor"] = {"vendor", {maker.root.der()}};
  auto r = request();
  refused(r, "ek-not-trusted", "/ek_certificate");
  r.ek_certificate = maker.issue(s.device.ek).der();
  refused(r, "ek-not-trusted", "/ek_certificate");
  r.ek_intermediates = {maker.issuing.der()};
  const auto certificate = open(must(issue(r)));
  EXPECT_EQ(must(read_ak_certificate(certificate, s.keys->ak_ca_key)).ek_chain.size(), 2U);
  // The chain is judged again with the certificate alone, at the time of the evidence.
  auto d = s.begin();
  d.e.ak_certificate = certificate;
  EXPECT_TRUE(core.appraise(s.sign(d), s.config, now));
}

TEST_F(ak_enrolment_test, a_chain_that_expires_ends_the_attestation_key) {
  const tpm::test::vendor maker;
  s.config->endorsement_keys.clear();
  s.config->tpm_cas["vendor"] = {"vendor", {maker.root.der()}};
  s.enrolled.ek_chain = {maker.issue(s.device.ek, {.not_after = now + 100}).der(),
                         maker.issuing.der()};
  EXPECT_TRUE(core.appraise(s.good(), s.config, now));
  EXPECT_TRUE(core.appraise(s.good(now + 90), s.config, now + 90));
  const auto late = core.appraise(s.good(now + 101), s.config, now + 101);
  ASSERT_FALSE(late);
  EXPECT_EQ(late.failure().check, "ek-not-trusted");
}

TEST_F(ak_enrolment_test, host_ids) {
  auto r = request();
  for (const std::string good : {"a", "host-7.example.org", "A_b-C.9"}) {
    r.host = good;
    EXPECT_TRUE(issue(r)) << good;
  }
  r.host.assign(128, 'a'); // longer than a common name may be
  EXPECT_EQ(must(read_ak_certificate(open(must(issue(r))), s.keys->ak_ca_key)).host, r.host);
  r.host.assign(129, 'a');
  refused(r, "", "/host");
  for (const std::string bad :
       {"", ".", "..", ".hidden", "a b", "a/b", "../etc", "a\n", "\xC3\xA4"}) {
    r.host = bad;
    EXPECT_EQ(refused(r, "", "/host").code, errc::invalid_argument) << bad;
  }
  r.host = std::string("a\0b", 3);
  refused(r, "", "/host");
}

TEST_F(ak_enrolment_test, a_host_id_is_not_rebound_silently) {
  s.config->hosts[host] = {host, bytes(32, 9), false};
  refused(request(), "host-binding", "/host");
  const auto ek = crypto::sha256(s.device.ek.spki_der());
  s.config = std::make_shared<config_snapshot>(*s.config);
  s.config->hosts[host] = {host, bytes(ek.begin(), ek.end()), false};
  EXPECT_TRUE(issue(request()));
  s.config = std::make_shared<config_snapshot>(*s.config);
  s.config->hosts[host].quarantined = true;
  refused(request(), "host-quarantined", "/host");
}

TEST_F(ak_enrolment_test, an_unlisted_key) {
  s.config->endorsement_keys.clear();
  refused(request(), "ek-not-trusted", "/ek_certificate");
}

TEST_F(ak_enrolment_test, attestation_keys_that_sign_anything) {
  const auto key = must(crypto::generate_p256());
  auto r = request();
  r.ak_public = tpm::test::ecc_public(key, {.attributes = 0x00040072}); // not restricted
  refused(r, "attestation-key", "/ak_public");
  r.ak_public = tpm::test::ecc_public(key, {.scheme_hash = 0x0004});
  refused(r, "attestation-key", "/ak_public");
  r.ak_public = recorded("quotes/veraison-parsec-tpm/key.tpmt_public.bin");
  refused(r, "attestation-key", "/ak_public");
  r.ak_public = recorded("enrolment/goattest-infineon-rsa-ak/ak.tpmt_public.bin"); // SHA-1
  refused(r, "attestation-key", "/ak_public");
  r.ak_public = tpm::test::rsa_public(crypto::test::roca_modulus(1), {.scheme = 0x0014});
  refused(r, "attestation-key", "/ak_public");
  r.ak_public = s.device.ek_public;
  refused(r, "attestation-key", "/ak_public");
}

TEST_F(ak_enrolment_test, an_attestation_key_with_sha1_only_where_it_is_allowed) {
  auto r = request();
  r.ak_public = recorded("enrolment/goattest-infineon-rsa-ak/ak.tpmt_public.bin");
  EXPECT_NE(refused(r, "attestation-key", "/ak_public").message.find("SHA-1"), std::string::npos);
  s.config = std::make_shared<config_snapshot>(*s.config);
  s.config->settings.allow_sha1 = true;
  EXPECT_TRUE(issue(r));
}

TEST_F(ak_enrolment_test, endorsement_keys_that_are_none) {
  auto r = request();
  r.ek_public = s.device.ak_public;
  refused(r, "endorsement-key", "/ek_public");
}

TEST_F(ak_enrolment_test, every_prefix_of_the_public_areas) {
  for (std::size_t n = 0; n < s.device.ak_public.size(); ++n) {
    auto r = request();
    r.ak_public.resize(n);
    EXPECT_EQ(refused(r, "", "/ak_public").code, errc::invalid_argument);
  }
  for (std::size_t n = 0; n < s.device.ek_public.size(); ++n) {
    auto r = request();
    r.ek_public.resize(n);
    EXPECT_EQ(refused(r, "", "/ek_public").code, errc::invalid_argument);
  }
}

TEST_F(ak_enrolment_test, certificates_that_are_none) {
  auto r = request();
  for (const auto& junk : {bytes(10, 0), bytes(10, 0x30), bytes(2000, 0xFF)}) {
    r.ek_certificate = junk;
    const auto issued = issue(r);
    ASSERT_FALSE(issued);
    EXPECT_EQ(issued.failure().field, "/ek_certificate") << issued.failure().message;
  }
  r = request();
  r.ek_intermediates.assign(6, bytes(10, 0x30));
  EXPECT_EQ(refused(r, "", "/ek_intermediates").code, errc::too_large);
}

TEST_F(ak_enrolment_test, challenges_live_as_long_as_configured) {
  s.config->settings.challenge_life_s = 17;
  EXPECT_EQ(core.make_challenge(s.config, now).expires, now + 17);
}

} // namespace
} // namespace custos::attestation
