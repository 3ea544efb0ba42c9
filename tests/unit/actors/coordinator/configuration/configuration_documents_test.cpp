#include "actors/coordinator/configuration/configuration_documents.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::coordinator::configuration_documents_tests {

namespace {

namespace bj = boost::json;

bj::object parsed(const char* text) {
  return bj::parse(text).as_object();
}

const char* const stored = R"({"servers":[{"name":"k","host":"h"}],"primary_key_id":"7",
  "client_certificate":"PEM","sealed_client_private_key":"AA","username":"u","sealed_password":"BB",
  "rotation":{"interval_days":30,"key":"7","since":5},"limits":{"burst":9}})";

} // namespace

TEST(visible_provider, shows_nothing_sealed) {
  const auto seen = visible_provider(parsed(stored));
  EXPECT_EQ(seen.at("password_set"), bj::value(true));
  EXPECT_EQ(seen.at("client_certificate"), bj::value("PEM"));
  EXPECT_EQ(bj::serialize(seen).find("sealed"), std::string::npos);
  const auto native = visible_provider(
      parsed(R"({"type":"native","primary_keys":[{"id":"1","sealed_key":"CC"}]})"));
  EXPECT_EQ(native.at("primary_keys"), bj::parse(R"([{"id":"1"}])"));
  EXPECT_EQ(native.at("password_set"), bj::value(false));
}

TEST(rewritten_provider, keeps_what_only_the_cluster_knows) {
  const auto next = rewritten_provider(
      parsed(stored), parsed(R"({"servers":[{"name":"x","host":"y"}],"username":"v"})"));
  ASSERT_TRUE(next.ok());
  EXPECT_EQ(bj::value(*next),
            bj::parse(R"({"servers":[{"name":"x","host":"y"}],"username":"v","primary_key_id":"7",
              "client_certificate":"PEM","sealed_client_private_key":"AA","sealed_password":"BB",
              "rotation":{"key":"7","since":5}})"));
}

TEST(rewritten_provider, drops_the_password_with_its_user) {
  const auto next = rewritten_provider(parsed(stored), parsed(R"({"primary_key_id":"8"})"));
  ASSERT_TRUE(next.ok());
  EXPECT_FALSE(next->contains("sealed_password"));
  EXPECT_EQ(next->at("primary_key_id"), bj::value("8"));
}

TEST(rewritten_provider, keeps_the_password_of_a_device) {
  auto document = parsed(R"({"device":{"serial_number":"1"},"sealed_password":"BB"})");
  EXPECT_EQ(rewritten_provider(document, parsed(R"({"device":{"serial_number":"1"}})")).value(),
            document);
  EXPECT_FALSE(
      rewritten_provider(document, parsed(R"({"device":{}})"))->contains("sealed_password"));
}

TEST(rewritten_provider, takes_no_secret_and_no_other_type) {
  for (const auto* member : {"sealed_password", "sealed_client_private_key", "client_certificate",
                             "primary_keys", "next_client_certificate"})
    EXPECT_EQ(rewritten_provider({}, bj::object{{member, "x"}}).failure().field,
              "/" + std::string(member));
  EXPECT_EQ(rewritten_provider(parsed(stored), parsed(R"({"type":"native"})")).failure().field,
            "/type");
}

} // namespace custos::coordinator::configuration_documents_tests
