#include "messages/protocol/client_certificate.hpp"
#include "messages/protocol/earlier/certificate_successor.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::protocol {

namespace {

class client_certificate_test : public testing::Test {
protected:
  static constexpr std::int64_t issued_at = 1'800'000'000;
  static constexpr std::int64_t ten_years_s = std::int64_t{3650} * 86400 + 300;

  static crypto::certificate_request request(const std::string& name, std::int64_t life_s) {
    crypto::certificate_request out;
    out.common_name = name;
    out.not_before = issued_at;
    out.not_after = issued_at + life_s;
    return out;
  }
  static crypto::certificate authority(const crypto::key& key, std::int64_t life_s) {
    auto wanted = request("Custos cluster lab CA", life_s);
    wanted.is_ca = true;
    return crypto::issue_certificate(wanted, key, key, nullptr).value();
  }
  [[nodiscard]] crypto::certificate client(const std::string& name,
                                           std::int64_t generation = 0) const {
    auto wanted = request(name, ten_years_s);
    wanted.client_auth = true;
    wanted.organization = organization_of(generation);
    return crypto::issue_certificate(wanted, crypto::generate_p256().value(), ca_key, &ca).value();
  }
  static bool verifies(const crypto::certificate& leaf, const crypto::certificate& anchor,
                       std::int64_t at) {
    return crypto::verify_chain(leaf, {}, {anchor}, {.now = at}).ok();
  }

  crypto::key ca_key = crypto::generate_p256().value();
  crypto::key other_key = crypto::generate_p256().value();
  crypto::certificate ca = authority(ca_key, ten_years_s);
};

} // namespace

TEST_F(client_certificate_test, only_the_dates_of_our_ten_year_anchors_are_ignored) {
  const auto dated = client("ann");
  const auto undated = crypto::undated_copy(dated, ca_key).value();
  EXPECT_NE(undated.serial_hex(), dated.serial_hex());
  for (const auto at : {issued_at - 1, issued_at + 2 * ten_years_s}) {
    EXPECT_TRUE(verifies(undated, ca, at));
    EXPECT_TRUE(verifies(undated, crypto::undated_copy(ca, ca_key).value(), at));
    EXPECT_FALSE(verifies(dated, ca, at));
    EXPECT_FALSE(verifies(undated, authority(ca_key, ten_years_s - 1), at));
    EXPECT_FALSE(verifies(undated, authority(other_key, ten_years_s), at));
    EXPECT_FALSE(verifies(authority(other_key, ten_years_s), ca, at));
  }
}

TEST_F(client_certificate_test, earlier_generations_and_listed_keys_are_withdrawn) {
  const auto lost = client("ann", 20);
  config_snapshot config;
  config.withdrawals["ann"] = {"ann", 20, {key_id_of(lost)}};
  EXPECT_FALSE(check_not_withdrawn(client("ann"), config));
  EXPECT_FALSE(check_not_withdrawn(client("ann", 19), config));
  EXPECT_FALSE(check_not_withdrawn(lost, config));
  EXPECT_FALSE(check_not_withdrawn(crypto::undated_copy(lost, ca_key).value(), config));
  EXPECT_TRUE(check_not_withdrawn(client("ann", 20), config));
  EXPECT_TRUE(check_not_withdrawn(client("bob"), config));
}

TEST_F(client_certificate_test, dated_certificates_can_be_limited_to_listed_keys) {
  const auto kept = client("coordinator");
  const auto other = client("coordinator");
  config_snapshot config;
  config.withdrawals["coordinator"] = {"coordinator", 0, {}, {key_id_of(kept)}};
  EXPECT_TRUE(check_not_withdrawn(kept, config));
  EXPECT_FALSE(check_not_withdrawn(other, config));
  EXPECT_TRUE(check_not_withdrawn(crypto::undated_copy(other, ca_key).value(), config));
}

TEST_F(client_certificate_test, a_successor_has_the_same_key_and_issuer) {
  const auto dated = client("ann");
  const auto accepts = [&](const crypto::certificate& next) {
    const boost::json::object answer{{"certificate", next.pem()}};
    return read_successor(boost::json::serialize(answer), dated,
                          authority(other_key, ten_years_s).pem() + ca.pem())
        .ok();
  };
  EXPECT_TRUE(needs_successor(dated));
  EXPECT_TRUE(accepts(crypto::undated_copy(dated, ca_key).value()));
  EXPECT_FALSE(accepts(dated));
  EXPECT_FALSE(accepts(crypto::undated_copy(dated, other_key).value()));
  EXPECT_FALSE(accepts(crypto::undated_copy(client("ann"), ca_key).value()));
}

} // namespace custos::protocol
