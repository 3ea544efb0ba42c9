#include "adapters/crypto/x509.hpp"
#include "cli/coordinator/consumer_principals.hpp"
#include "cli/hosts/service_registry.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::cli {

namespace {

namespace bj = boost::json;

std::string certificate(const std::string& name) {
  const auto key = crypto::generate_p256().value();
  crypto::certificate_request r;
  r.common_name = name;
  r.is_ca = true;
  r.not_before = 1'750'000'000;
  r.not_after = 1'760'000'000;
  return crypto::issue_certificate(r, key, key, nullptr).value().pem();
}

service_entries two_services() {
  const auto ca = certificate("ca");
  service_entries out;
  out.attestation = {{"n1.example.org", 443, {ca}, "g", "prod"}};
  out.kms = {{"2001:db8::1", 8443, {ca, certificate("other")}, "g", "prod"}};
  return out;
}

/// The file with one member changed.
std::string with(const service_entries& entries, const std::string& pointer, const bj::value& v) {
  bj::value file = services_file(entries);
  file.at_pointer(pointer) = v;
  return bj::serialize(file);
}

} // namespace

TEST(services_file, reads_back_as_written) {
  const auto entries = two_services();
  const auto read = read_services_file(bj::serialize(services_file(entries)));
  ASSERT_TRUE(read.ok()) << read.failure().message;
  EXPECT_EQ(read->attestation, entries.attestation);
  EXPECT_EQ(read->kms, entries.kms);
  EXPECT_EQ(address_of(read->kms.front()), "[2001:db8::1]:8443");
}

TEST(services_file, is_refused_with_the_member_that_is_wrong) {
  const auto entries = two_services();
  struct wrong {
    std::string pointer;
    bj::value value;
    std::string field;
  };
  for (const auto& [pointer, value, field] : std::vector<wrong>{
           {"/format", "custos-image", "/format"},
           {"/version", 2, "/version"},
           {"/kms", nullptr, "/kms"},
           {"/kms/0/address/hostname", "a b", "/kms/0/address/hostname"},
           {"/kms/0/address/port", 0, "/kms/0/address/port"},
           {"/kms/0/trusted_CA/cert_chain", bj::array{}, "/kms/0/trusted_CA/cert_chain"},
           {"/kms/0/trusted_CA/cert_chain/1", "PEM", "/kms/0/trusted_CA/cert_chain/1"},
           {"/attestation/0/group", 1, "/attestation/0/group"},
       }) {
    const auto read = read_services_file(with(entries, pointer, value));
    ASSERT_FALSE(read.ok()) << pointer;
    EXPECT_EQ(read.failure().field, field);
  }
  auto file = services_file(entries);
  file["kms"].as_array().push_back(file.at("kms").at(0));
  EXPECT_EQ(read_services_file(bj::serialize(file)).failure().field, "/kms/1/address");
}

TEST(service_address, is_a_host_and_a_port) {
  EXPECT_EQ(entry_at("n1").value().port, 443);
  EXPECT_EQ(address_of(entry_at("[::1]:8443").value()), "[::1]:8443");
  for (const auto* bad : {"", "n1:0", "n1/path", "n1:99999"})
    EXPECT_EQ(entry_at(bad).failure().code, errc::invalid_argument) << bad;
}

TEST(service_entry, tells_what_differs) {
  const auto one = two_services().attestation.front();
  auto other = one;
  EXPECT_TRUE(differences(one, other).empty());
  other.group = "x";
  other.trusted_ca = {certificate("new")};
  EXPECT_EQ(differences(one, other), (std::vector<std::string>{"trusted_CA", "group"}));
}

TEST(principal_file, reads_back_as_written) {
  const consumer_principal p{"green", "https://green.example.org",
                             "vc",    "local",
                             true,    {{certificate("a"), certificate("b")}, {certificate("c")}}};
  const auto read = read_principal_file(bj::serialize(principal_file(p)));
  ASSERT_TRUE(read.ok()) << read.failure().field << read.failure().message;
  EXPECT_EQ(*read, p);
  auto other = p;
  other.domain = "elsewhere";
  other.chains.pop_back();
  EXPECT_EQ(differences(p, other), (std::vector<std::string>{"certificates", "principal"}));
  auto file = principal_file(p);
  file["principal"].as_object()["type"] = "USER";
  EXPECT_EQ(read_principal_file(bj::serialize(file)).failure().field, "/principal/type");
}

} // namespace custos::cli
