#include "adapters/crypto/x509.hpp"
#include "cli/declarative/read.hpp"
#include "cli/vcenter/conversion.hpp"

#include <gmock/gmock.h>
#include <map>

namespace custos::vcenter::vcenter_tests {

namespace {

namespace bj = boost::json;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const std::string root = "/vcenter/trusted-infrastructure";
const std::string authority_path = root + "/trust-authority-clusters/domain-c8";

std::string certificate(const std::string& name) {
  const auto key = crypto::generate_p256().value();
  crypto::certificate_request r;
  r.common_name = name;
  r.is_ca = true;
  r.not_before = 1'750'000'000;
  r.not_after = 1'760'000'000;
  return crypto::issue_certificate(r, key, key, nullptr).value().pem();
}

/// A vCenter that answers what a test says, and "not found" to the rest.
class played : public source {
public:
  std::map<std::string, bj::value, std::less<>> answers;
  std::map<std::string, errc, std::less<>> refusals;

  /// As a vCenter whose Trust Authority is enabled and has nothing yet.
  static played enabled() {
    played out;
    out.answers["GET " + root + "/trust-authority-clusters"] =
        bj::parse(R"([{"cluster":"domain-c8","state":"ENABLE"},
                      {"cluster":"domain-c9","state":"DISABLE"}])");
    out.at("/attestation/tpm2/settings") = bj::parse(
        R"({"require_endorsement_keys":true,"require_certificate_validation":false,
            "health":"OK","details":[]})");
    for (const auto* const list :
         {"/attestation/tpm2/ca-certificates", "/attestation/tpm2/endorsement-keys",
          "/attestation/os/esx/base-images", "/kms/providers"})
      out.at(list) = bj::array();
    return out;
  }
  /// Of the enabled cluster.
  bj::value& at(const std::string& path) { return answers["GET " + authority_path + path]; }

  void add_ca(const std::string& name, const std::string& path_name, const bj::array& chain) {
    at("/attestation/tpm2/ca-certificates").as_array().push_back(bj::object{{"name", name}});
    at("/attestation/tpm2/ca-certificates/" + path_name) =
        bj::object{{"cert_chain", bj::object{{"cert_chain", chain}}}, {"health", "OK"}};
  }
  void add_provider(const std::string& info, const bj::array& trusted) {
    at("/kms/providers").as_array().push_back(bj::object{{"provider", "disk"}});
    at("/kms/providers/disk") = bj::parse(info);
    at("/kms/providers/disk/peer-certs/trusted") = bj::object{{"certificates", trusted}};
  }

  result<bj::value> ask(const std::string& method, const std::string& path) override {
    const auto question = method + " " + path;
    if (const auto refused = refusals.find(question); refused != refusals.end())
      return make_error(refused->second, "refused");
    const auto found = answers.find(question);
    return found == answers.end() ? result<bj::value>(make_error(errc::not_found, path))
                                  : result<bj::value>(found->second);
  }
  result<std::vector<bj::value>> read(const std::vector<std::string>& paths) override {
    std::vector<bj::value> out;
    for (const auto& path : paths) {
      CUSTOS_TRY(auto one, ask("GET", path));
      out.push_back(std::move(one));
    }
    return out;
  }

  played() = default;
  played(played&& other) noexcept
      : answers(std::move(other.answers)), refusals(std::move(other.refusals)) {}
};

result<trust_settings> read_all(played& from, const std::string& cluster = "") {
  CUSTOS_TRY(const auto authority, enabled_authority(from, cluster));
  return read_trust_settings(from, authority);
}

conversion converted(played& from) {
  const auto settings = read_all(from);
  EXPECT_TRUE(settings.ok()) << settings.failure().message;
  return convert(settings.value(), "prod");
}

bj::object& prod_of(conversion& c) {
  return c.file.at("trust_authority_clusters").at("prod").as_object();
}

error refusal(played& from, const std::string& cluster = "") {
  const auto settings = read_all(from, cluster);
  EXPECT_FALSE(settings.ok());
  return settings ? make_error(errc::internal, "") : settings.failure();
}

/// What `custos apply` reads in the file, comments and all.
declarative::configuration applied(const conversion& c) {
  const auto text = write_file_text(c, "https://vc.example.org");
  auto read = declarative::read_configuration(
      text, [](const std::string&, std::size_t) -> result<std::string> {
        return make_error(errc::not_found, "no files");
      });
  EXPECT_TRUE(read.ok()) << read.failure().field << ": " << read.failure().message << "\n" << text;
  return read ? *std::move(read) : declarative::configuration();
}

constexpr const char* whole_provider = R"({"master_key_id":"42","key_server":{
    "type":"KMIP","description":"two sites","connection_timeout":90,
    "proxy_server":{"hostname":"proxy","port":3128},
    "kmip_server":{"username":"vcenter","servers":[
      {"name":"KMS 1","address":{"hostname":"kms1.example.org","port":5697}},
      {"name":"KMS-1","address":{"hostname":"kms2.example.org"}}]}},
    "status":{"health":"OK","details":[],"servers":[]}})";

} // namespace

TEST(vcenter, gives_what_apply_reads) {
  auto from = played::enabled();
  from.add_ca("maker", "maker", {certificate("root"), certificate("issuer")});
  from.at("/attestation/tpm2/endorsement-keys") = bj::parse(R"([{"name":"esx-1.example.org"}])");
  from.at("/attestation/tpm2/endorsement-keys/esx-1.example.org") =
      bj::object{{"public_key", crypto::generate_p256().value().public_pem()}, {"health", "OK"}};
  from.add_provider(whole_provider, {certificate("kms")});
  auto c = converted(from);
  EXPECT_THAT(c.left_out, IsEmpty());
  const auto read = applied(c);
  EXPECT_EQ(read.objects.at({declarative::part::tpm_ca, "prod", "maker"})
                .at("certificates")
                .as_array()
                .size(),
            2U);
  EXPECT_TRUE(
      read.objects.contains({declarative::part::endorsement_key, "prod", "esx-1.example.org"}));
  EXPECT_EQ(read.objects.at({declarative::part::settings, "prod", "settings"}),
            bj::parse(R"({"require_endorsement_keys":true,
                          "require_certificate_validation":false})"));
  const auto& provider = read.objects.at({declarative::part::key_provider, "prod", "disk"});
  EXPECT_EQ(provider.at("primary_key_id"), "42");
  EXPECT_EQ(provider.at("username"), "vcenter");
  EXPECT_EQ(provider.at("timeout_ms"), 60000);
  EXPECT_EQ(provider.at("trusted_peer_certificates").as_array().size(), 1U);
  EXPECT_EQ(provider.at("servers"),
            bj::parse(R"([{"name":"KMS-1","host":"kms1.example.org","port":5697},
                          {"name":"KMS-1-2","host":"kms2.example.org","port":5696}])"));
}

TEST(vcenter, says_what_is_other_than_there) {
  auto from = played::enabled();
  from.add_provider(whole_provider, {});
  const auto c = converted(from);
  EXPECT_THAT(c.changed, ElementsAre(HasSubstr("\"KMS 1\" is called KMS-1"),
                                     HasSubstr("\"KMS-1\" is called KMS-1-2"),
                                     HasSubstr("60 s instead of 90"), HasSubstr("proxy")));
}

TEST(vcenter, says_what_is_left_to_do_in_order) {
  auto from = played::enabled();
  from.add_ca("maker", "maker", {certificate("maker")});
  from.add_provider(whole_provider, {});
  auto c = converted(from);
  std::vector<std::string> commands;
  for (const auto& step : c.next)
    commands.push_back(step.command.substr(0, step.command.find(" disk")));
  EXPECT_THAT(commands, ElementsAre("custos provider csr", "custos provider client-certificate",
                                    "custos provider password", "custos provider trust-server",
                                    "custos provider status", HasSubstr("image export"),
                                    HasSubstr("image import")));
  from.at("/kms/providers/disk").at("master_key_id") = "";
  c = converted(from);
  EXPECT_THAT(c.next, Contains(Field(&next_command::command, "custos provider rotate disk")));
  EXPECT_FALSE(prod_of(c).at("key_providers").at("disk").as_object().contains("primary_key_id"));
}

TEST(vcenter, renames_what_apply_would_refuse) {
  auto from = played::enabled();
  from.add_ca("Key/s \"1\"", "Key%2Fs%20%221%22", {certificate("a")});
  from.add_ca("Key-s-1", "Key-s-1", {certificate("b")});
  from.add_ca("\n#:", "%0A%23%3A", {certificate("c")});
  const auto c = converted(from);
  const auto read = applied(c);
  for (const auto* const name : {"Key-s-1", "Key-s-1-2", "unnamed"})
    EXPECT_TRUE(read.objects.contains({declarative::part::tpm_ca, "prod", name})) << name;
  EXPECT_THAT(c.changed, ElementsAre(R"(TPM CA "Key/s \"1\"" is called Key-s-1)",
                                     R"(TPM CA "Key-s-1" is called Key-s-1-2)",
                                     R"(TPM CA "\u000a#:" is called unnamed)"));
}

TEST(vcenter, takes_certificates_however_they_come) {
  auto from = played::enabled();
  const auto a = certificate("a");
  const auto b = certificate("b");
  const auto bare = crypto::base64(crypto::certificate_from_pem(as_bytes(b)).value().der());
  from.add_ca("maker", "maker", {a + b, a, bare});
  auto c = converted(from);
  EXPECT_EQ(prod_of(c).at("tpm_cas").at("maker").at("certificates"), (bj::array{a, b}));
}

TEST(vcenter, leaves_out_what_custos_does_not_take) {
  auto from = played::enabled();
  from.add_ca("empty", "empty", {});
  from.add_ca("odd", "odd", {"no certificate"});
  from.add_provider(R"({"master_key_id":"1","key_server":{"type":"KMIP"}})", {});
  from.at("/attestation/os/esx/base-images") = bj::parse(R"([{"version":"7.0.3-0.0.1"}])");
  auto c = converted(from);
  EXPECT_THAT(c.left_out,
              ElementsAre(HasSubstr("TPM CA \"empty\": "), HasSubstr("TPM CA \"odd\": "),
                          HasSubstr("key provider \"disk\": "), HasSubstr("7.0.3-0.0.1")));
  EXPECT_THAT(c.next, Contains(Field(&next_command::why, "vCenter trusts no TPM")));
  EXPECT_THAT(c.next, Contains(Field(&next_command::why, "vCenter has no key provider")));
  // What has no objects has no section, or `apply --prune` would empty it.
  EXPECT_FALSE(prod_of(c).contains("tpm_cas"));
  EXPECT_FALSE(prod_of(c).contains("key_providers"));
  applied(c);
}

TEST(vcenter, finds_trusted_clusters) {
  played from;
  from.answers["GET " + root + "/trust-authority-clusters"] = bj::array();
  from.answers["GET /vcenter/cluster"] =
      bj::parse(R"([{"cluster":"domain-c1","name":"Web Farm"},{"cluster":"domain-c2","name":"b"},
                    {"cluster":"domain-c3","name":"c"}])");
  const auto services = [](const std::string& cluster) {
    return "POST " + root + "/trusted-clusters/" + cluster + "/attestation/services?action=query";
  };
  from.answers[services("domain-c1")] = bj::parse(R"([{"service":"1"}])");
  from.answers[services("domain-c2")] = bj::array();
  const auto c = converted(from);
  EXPECT_EQ(bj::value(c.file), bj::parse(R"({"custos":1,"trusted_clusters":{"Web-Farm":{}}})"));
  EXPECT_THAT(c.next, ElementsAre(Field(&next_command::command,
                                        "custos --cluster Web-Farm host join-token --out "
                                        "Web-Farm.token")));
  applied(c);
  from.refusals[services("domain-c2")] = errc::forbidden;
  EXPECT_EQ(refusal(from).code, errc::forbidden);
}

TEST(vcenter, says_which_vcenter_or_cluster_to_name) {
  played from;
  EXPECT_THAT(refusal(from).message, HasSubstr("has no vSphere Trust Authority"));
  const auto list = "GET " + root + "/trust-authority-clusters";
  from.answers[list] = bj::parse(R"([{"cluster":"domain-c8","state":"DISABLE"}])");
  EXPECT_THAT(refusal(from).message, HasSubstr("has a vCenter of its own"));
  EXPECT_THAT(refusal(from, "domain-c8").message, HasSubstr("there is none"));
  from.answers[list] = bj::parse(R"([{"cluster":"domain-c8","state":"ENABLE"},
                                     {"cluster":"domain-c9","state":"ENABLE"}])");
  const auto several = refusal(from);
  EXPECT_EQ(several.field, "--from-cluster");
  EXPECT_THAT(several.message, HasSubstr("domain-c8, domain-c9"));
  from.answers[list] = "?";
  EXPECT_EQ(refusal(from).code, errc::malformed);
}

} // namespace custos::vcenter::vcenter_tests
