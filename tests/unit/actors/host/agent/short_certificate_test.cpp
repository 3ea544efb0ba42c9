#include "actors/host/agent/short_certificate.hpp"

#include "messages/protocol/attestation/ak_certificate.hpp"

#include <gtest/gtest.h>

namespace custos::host {
namespace {

class short_certificate_test : public ::testing::Test {
protected:
  [[nodiscard]] crypto::certificate named(const char* name) const {
    crypto::certificate_request request;
    request.common_name = name;
    request.not_after = 1'800'000'000;
    return crypto::issue_certificate(request, key, key, nullptr).value();
  }
  [[nodiscard]] bytes issued_for(std::vector<bytes> chain) const {
    attestation::ak_identity who;
    who.host = "web-1";
    who.ak.key = key;
    who.ak.marshalled = {1, 2, 3};
    who.ek_spki = key.spki_der();
    who.ek_chain = std::move(chain);
    who.not_after = 1'800'000'000;
    return attestation::issue_ak_certificate(who, key, named("AK CA")).value().der();
  }

  crypto::key key = crypto::generate_p256().value();
  tpm::ek_credentials ek{named("EK").der(), {named("lower").der(), named("upper").der()}};
  bytes whole = issued_for({ek.certificate, ek.intermediates[0], ek.intermediates[1]});
  bytes stored = shorten_ak_certificate(whole);
};

TEST_F(short_certificate_test, leaves_the_chain_out_and_is_restored_with_it) {
  EXPECT_LT(stored.size(), issued_for({}).size() + 64);
  EXPECT_TRUE(is_short_ak_certificate(stored));
  EXPECT_FALSE(is_short_ak_certificate(whole));
  EXPECT_EQ(restore_ak_certificate(stored, ek), whole);
}

TEST_F(short_certificate_test, is_not_made_of_anything_without_a_chain) {
  for (const auto& other : {stored, issued_for({}), named("other").der(), bytes()})
    EXPECT_EQ(shorten_ak_certificate(other), other);
}

TEST_F(short_certificate_test, is_not_restored_when_cut_short_or_with_another_chain) {
  for (std::size_t size = 0; size < stored.size(); ++size)
    EXPECT_FALSE(restore_ak_certificate(byte_view(stored).first(size), ek)) << size;
  ek.intermediates.pop_back();
  EXPECT_FALSE(restore_ak_certificate(stored, ek));
  EXPECT_FALSE(restore_ak_certificate(stored, {}));
}

} // namespace
} // namespace custos::host
