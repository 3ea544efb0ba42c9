#include "actors/audit/checkpoint.hpp"

#include "adapters/jose/jose.hpp"
#include "tests/unit/actors/audit/signers.hpp"

#include <gtest/gtest.h>

namespace custos::audit::checkpoint_tests {
namespace {

using test::cluster;
using test::n1;

constexpr auto now = test::now;
const chain_head head{41, crypto::sha256({})};

TEST(audit_checkpoint, says_where_the_chain_stood_and_who_signs) {
  const auto jws = sign_checkpoint(n1(), head, now);
  ASSERT_TRUE(jws) << jws.failure().message;
  const auto read = read_checkpoint(*jws);
  ASSERT_TRUE(read) << read.failure().message;
  EXPECT_EQ(read->head, head);
  EXPECT_EQ(read->time, now);
  EXPECT_EQ(read->signer(), "n1");
  EXPECT_EQ(read->certificates.size(), 1U) << "whoever verifies has the root";
  EXPECT_TRUE(check_signer(*read, {cluster().ca}));
}

TEST(audit_checkpoint, is_signed_with_every_kind_of_key_that_serves_tls) {
  for (const auto& key : {crypto::generate_p384(), crypto::generate_rsa(2048)}) {
    const log_identity by{*key, {cluster().certificate("c", *key, &cluster().ca)}};
    const auto jws = sign_checkpoint(by, head, now);
    ASSERT_TRUE(jws) << jws.failure().message;
    EXPECT_TRUE(read_checkpoint(*jws));
  }
  EXPECT_FALSE(sign_checkpoint({n1().key, {}}, head, now));
}

TEST(audit_checkpoint, counts_for_whoever_trusts_a_self_signed_certificate) {
  const auto key = crypto::generate_p256().value();
  crypto::certificate_request r;
  r.common_name = "coordinator";
  r.server_auth = true;
  r.not_before = now - 60;
  r.not_after = now + 60;
  const auto own = crypto::issue_certificate(r, key, key, nullptr).value();
  const auto read = read_checkpoint(*sign_checkpoint({key, {own}}, head, now));
  ASSERT_TRUE(read) << read.failure().message;
  const auto trusted = check_signer(*read, {own});
  EXPECT_TRUE(trusted) << trusted.failure().message;
  EXPECT_FALSE(check_signer(*read, {cluster().ca}));
}

TEST(audit_checkpoint, counts_as_long_as_its_certificate_was_valid_then) {
  const auto at = [](std::int64_t time) {
    return check_signer(*read_checkpoint(*sign_checkpoint(n1(), head, time)), {cluster().ca});
  };
  EXPECT_TRUE(at(now));
  EXPECT_FALSE(at(now + 7200));
  EXPECT_FALSE(at(now - 7200));
}

TEST(audit_checkpoint, of_a_caller_is_none) {
  const auto administrator = cluster().node("alice", false);
  const auto read = read_checkpoint(*sign_checkpoint(administrator, head, now));
  ASSERT_TRUE(read);
  const auto checked = check_signer(*read, {cluster().ca});
  ASSERT_FALSE(checked);
  EXPECT_EQ(checked.failure().code, errc::corrupted);
  EXPECT_NE(checked.failure().message.find("alice"), std::string::npos);
}

TEST(audit_checkpoint, with_another_key_than_its_certificate_has_is_none) {
  const auto stranger = crypto::generate_p256().value();
  EXPECT_FALSE(read_checkpoint(*sign_checkpoint({stranger, n1().certificates}, head, now)));
}

TEST(audit_checkpoint, every_changed_octet_is_found) {
  const auto jws = *sign_checkpoint(n1(), head, now);
  for (std::size_t i = 0; i < jws.size(); i += 7) {
    auto changed = jws;
    changed[i] = changed[i] == 'A' ? 'B' : 'A';
    if (changed != jws) {
      EXPECT_FALSE(read_checkpoint(changed)) << i;
    }
  }
  EXPECT_FALSE(read_checkpoint(""));
  EXPECT_FALSE(read_checkpoint("a.b.c"));
}

TEST(audit_checkpoint, a_token_of_another_type_is_none) {
  const auto good = *sign_checkpoint(n1(), head, now);
  const auto payload = jose::peek(good)->payload;
  const auto kid = *jose::thumbprint(n1().key);
  EXPECT_TRUE(
      read_checkpoint(*jose::sign(n1().key, "ES256", kid, "custos-audit-checkpoint", payload)));
  EXPECT_FALSE(read_checkpoint(*jose::sign(n1().key, "ES256", kid, "jwt", payload)));
  for (const auto* const wrong :
       {"{}", R"({"sequence":1,"hash":"00","time":1,"certificates":[]})", "[]",
        R"({"sequence":-1,"hash":"","time":1,"certificates":["AAAA"]})"})
    EXPECT_FALSE(
        read_checkpoint(*jose::sign(n1().key, "ES256", kid, "custos-audit-checkpoint", wrong)))
        << wrong;
}

} // namespace
} // namespace custos::audit::checkpoint_tests
