#include "adapters/crypto/x509.hpp"
#include "cli/declarative/documents.hpp"
#include "cli/declarative/plan.hpp"
#include "cli/declarative/read.hpp"
#include "cli/declarative/write.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::declarative::declarative_tests {

namespace {

namespace bj = boost::json;

crypto::certificate certificate(const std::string& name, bool is_ca = true) {
  const auto key = crypto::generate_p256().value();
  crypto::certificate_request r;
  r.common_name = name;
  r.is_ca = is_ca;
  r.not_before = 1'750'000'000;
  r.not_after = 1'760'000'000;
  return crypto::issue_certificate(r, key, key, nullptr).value();
}

/// Files beside the document.
const std::map<std::string, std::string>& files() {
  static const std::map<std::string, std::string> all{
      {"ca.pem", certificate("ca").pem()},
      {"two.pem", "two of them\n" + certificate("a").pem() + certificate("b").pem()},
      {"client.pem", certificate("client", false).pem()},
      {"ek.pem", crypto::generate_p256().value().public_pem()},
      {"image.json",
       R"({"name":"other","version":"1","pcrs":[{"pcr":4,"form":"exact","values":[")" +
           std::string(64, 'a') + R"("]}]})"},
  };
  return all;
}

result<configuration> read(const std::string& text) {
  return read_configuration("custos: 1\n" + text, [](const std::string& name, std::size_t) {
    const auto found = files().find(name);
    return found == files().end() ? result<std::string>(make_error(errc::not_found, "no such file"))
                                  : result<std::string>(found->second);
  });
}

/// One trust authority cluster with these sections.
std::string prod(const std::string& sections) {
  return "trust_authority_clusters:\n  prod:\n" + sections;
}

configuration good(const std::string& text) {
  auto out = read(text);
  EXPECT_TRUE(out.ok()) << text << "\n" << out.failure().field << ": " << out.failure().message;
  return out ? *out : configuration();
}

/// What a coordinator has, once that was applied: it knows every setting.
configuration applied(const std::string& text) {
  auto out = good(text);
  for (auto& [key, object] : out.objects)
    if (key.kind == part::settings)
      object = canonical(key.kind, key.name, object).value();
  return out;
}

plan planned(const configuration& wanted, const configuration& present, plan_options o = {}) {
  auto out = plan_of(wanted, present, o);
  EXPECT_TRUE(out.ok()) << out.failure().field << ": " << out.failure().message;
  return out ? *out : plan();
}

/// "create denial x", a line each.
std::string lines(const plan& p) {
  std::string out;
  for (const auto& s : p.steps) {
    out.append(to_string(s.what)).append(" ").append(to_string(s.key.kind)).append(" ");
    out.append(s.key.name);
    for (const auto& f : s.fields)
      out.append(" ").append(f.path);
    out += "\n";
  }
  return out;
}

const std::string everything =
    prod(R"(    nodes: {n1: {url: "https://n1", certificate: {file: ca.pem}}}
    denials: {bad: {model: X}}
    tpm_cas: {maker: {certificates: [{file: two.pem}, {file: ca.pem}]}}
    endorsement_keys: {h1: {public_key: {file: ek.pem}}}
    settings: {require_crls: true}
    base_images: {web: {file: image.json}}
    host_groups: {g: {hosts: ["web-*"]}}
    key_providers:
      disk:
        servers: [{name: k, host: kms}]
        username: u
        password: {environment: P}
        client_certificate: {file: client.pem}
        private_key: {file: client.key}
      lab: {type: native, access: {images: [], hosts: [h1]}}
)") +
    R"(services:
  attestation: {"n1:443": {trusted_ca: [{file: ca.pem}], group: g, trust_authority_cluster: prod}}
  kms: {n1: {trusted_ca: [{file: ca.pem}], group: g, trust_authority_cluster: prod}}
trusted_clusters:
  fleet:
    services: {attestation: ["n1:443"], kms: [n1]}
    hosts: {h1: {url: "https://h1", certificate: {file: client.pem}}}
)";

} // namespace

TEST(declarative_read, knows_all_parts) {
  const auto all = good(everything);
  EXPECT_EQ(all.objects.size(), 16U);
  EXPECT_EQ(all.objects.at({part::tpm_ca, "prod", "maker"}).at("certificates").as_array().size(),
            3U);
  EXPECT_EQ(all.objects.at({part::base_image, "prod", "web"}).at("version").as_string(), "1");
  EXPECT_EQ(all.objects.count({part::used_service, "fleet", "kms n1:443"}), 1U);
  const auto& secrets = all.secrets.at({part::key_provider, "prod", "disk"});
  EXPECT_EQ(secrets.password->environment, "P");
  EXPECT_EQ(secrets.private_key->file, "client.key");
  EXPECT_FALSE(all.objects.at({part::key_provider, "prod", "disk"}).contains("password"));
}

TEST(declarative_read, says_where_something_is_wrong) {
  struct wrong {
    std::string text, field;
  };
  for (const auto& [text, field] : std::vector<wrong>{
           {"trust: {}\n", "line 2, column 1, /trust"},
           {prod("    denial: {}\n"), "line 4, column 5, /trust_authority_clusters/prod/denial"},
           {prod("    denials:\n"), "line 4, column 5, /trust_authority_clusters/prod/denials"},
           {prod("    denials: {x: {reason: no}}\n"),
            "line 4, column 15, /trust_authority_clusters/prod/denials/x"},
           {prod("    settings:\n      token_life_s: 1\n"),
            "line 5, column 7, /trust_authority_clusters/prod/settings/token_life_s"},
           {prod("    settings: {no_such: 1}\n"),
            "line 4, column 16, /trust_authority_clusters/prod/settings/no_such"},
           // Behind a file with two certificates.
           {prod("    tpm_cas:\n      x: {certificates: [{file: two.pem},\n        bad]}\n"),
            "line 6, column 9, /trust_authority_clusters/prod/tpm_cas/x/certificates/1"},
           {prod("    tpm_cas: {x: {certificates: [{file: none.pem}]}}\n"),
            "line 4, column 34, /trust_authority_clusters/prod/tpm_cas/x/certificates/0"},
           {prod("    key_providers: {x: {password: secret}}\n"),
            "line 4, column 25, /trust_authority_clusters/prod/key_providers/x/password"},
           {prod("    nodes: {x: {url: \"http://n\", certificate: {file: ca.pem}}}\n"),
            "line 4, column 17, /trust_authority_clusters/prod/nodes/x/url"},
           {"trusted_clusters: {f: {services: {kms: [\"a/b\"]}}}\n",
            "line 2, column 41, /trusted_clusters/f/services/kms/0"},
           {"services: {smtp: {}}\n", "line 2, column 12, /services/smtp"},
       }) {
    const auto out = read(text);
    ASSERT_FALSE(out.ok()) << text;
    EXPECT_EQ(out.failure().field, field) << out.failure().message;
  }
  EXPECT_EQ(read_configuration("a: 1", {}).failure().code, errc::invalid_argument);
  EXPECT_NE(read_configuration("custos: 2", {}).failure().message.find("later version"),
            std::string::npos);
}

TEST(declarative_plan, does_everything_in_an_order_that_works) {
  const auto made = lines(planned(good(everything), {}));
  EXPECT_EQ(made, "create cluster fleet\ncreate cluster prod\ncreate node n1\ncreate denial bad\n"
                  "create TPM CA maker\ncreate endorsement key h1\ncreate attestation settings\n"
                  "create base image web\ncreate host group g\ncreate key provider disk password\n"
                  "create key provider lab\ncreate service attestation n1:443\n"
                  "create service kms n1:443\ncreate used service attestation n1:443\n"
                  "create used service kms n1:443\ncreate host h1\n");
}

TEST(declarative_plan, is_empty_for_what_is_there) {
  const auto wanted = good(everything);
  auto present = applied(everything);
  present.objects[{part::key_provider, "prod", "disk"}][password_set] = true;
  EXPECT_EQ(lines(planned(wanted, present)), "");
  EXPECT_EQ(lines(planned(wanted, present, {true, false})), "");
  EXPECT_EQ(lines(planned(wanted, present, {false, true})), "change key provider disk password\n");
}

TEST(declarative_plan, names_the_fields_that_change) {
  const auto wanted = good(prod("    host_groups: {g: {hosts: [a], description: new}}\n"
                                "    settings: {require_crls: true}\n"));
  const auto present = applied(prod("    host_groups: {g: {hosts: [a, b], description: old}}\n"
                                    "    settings: {token_life_s: 600}\n"));
  const auto p = planned(wanted, present);
  EXPECT_EQ(lines(p), "change attestation settings require_crls\n"
                      "change host group g description hosts\n");
  EXPECT_EQ(p.steps.back().fields.front().from, "old");
  EXPECT_EQ(row_of(p.steps.back()).at("fields").as_string(),
            R"(description: old -> new, hosts: ["a","b"] -> ["a"])");
  // What the file does not name gets its default only with --prune.
  EXPECT_EQ(p.steps.front().wanted.at("token_life_s"), bj::value(600));
  EXPECT_EQ(lines(planned(wanted, present, {true, false})),
            "change attestation settings token_life_s require_crls\n"
            "change host group g description hosts\n");
}

TEST(declarative_read, takes_versions_of_images) {
  const auto version_of = [](const std::string& more) {
    return read(prod("    base_images: {web-1: {file: image.json" + more + "}}\n"));
  };
  const object_key key{part::base_image, "prod", "web-1"};
  EXPECT_EQ(version_of(", version_of: web")->objects.at(key).at("version_of"), "web");
  EXPECT_FALSE(version_of("")->objects.at(key).contains("version_of"));
  EXPECT_FALSE(version_of(", version_of: a/b").ok());
  const auto present = version_of(", version_of: web").value();
  const auto written = read_configuration(write_configuration(present, {}), {});
  ASSERT_TRUE(written.ok()) << written.failure().message;
  EXPECT_EQ(lines(planned(*written, present, {true, false})), "");
}

TEST(declarative_plan, deletes_only_in_sections_that_the_file_has) {
  const auto present = applied(everything);
  const auto wanted = good(prod("    denials: {}\n    key_providers: {lab: {type: native, access: "
                                "{images: [], hosts: [h1]}}}\n"));
  const auto kept = planned(wanted, present);
  EXPECT_EQ(lines(kept), "");
  EXPECT_EQ(kept.unnamed.size(), 2U);
  const auto pruned = planned(wanted, present, {true, false});
  EXPECT_EQ(lines(pruned), "delete key provider disk\ndelete denial bad\n");
  EXPECT_TRUE(may_lose_keys(pruned.steps.front()));
  EXPECT_FALSE(may_lose_keys(pruned.steps.back()));
}

TEST(declarative_plan, leaves_keys_to_the_cluster) {
  const auto provider = [](const std::string& more) {
    return good(prod("    key_providers: {disk: {servers: [{name: k, host: kms}]" + more + "}}\n"));
  };
  const object_key disk{part::key_provider, "prod", "disk"};
  auto present = provider(", primary_key_id: \"7\", client_certificate: {file: client.pem}");
  EXPECT_EQ(lines(planned(provider(""), present)), "");
  EXPECT_EQ(lines(planned(provider(", primary_key_id: \"8\""), present)),
            "change key provider disk primary_key_id\n");
  EXPECT_EQ(lines(planned(provider(", primary_key_id: \"\""), present)), "");
  // Another certificate needs its key; one that is the next one already needs nothing.
  const auto other = ", client_certificate: {file: ca.pem}";
  EXPECT_EQ(plan_of(provider(other), present, {}).failure().field, "key provider disk of prod");
  const auto with_key = planned(provider(std::string(other) + ", private_key: {file: k}"), present);
  ASSERT_EQ(with_key.steps.size(), 1U);
  EXPECT_TRUE(with_key.steps.front().set_certificate);
  present.objects[disk][next_certificate] = files().at("ca.pem");
  const auto waits = planned(provider(other), present);
  EXPECT_EQ(lines(waits), "");
  EXPECT_EQ(waits.notes.size(), 1U);
}

TEST(declarative_write, gives_a_file_that_wants_what_is_there) {
  auto present = applied(everything);
  present.objects[{part::key_provider, "prod", "disk"}][password_set] = true;
  present.objects[{part::key_provider, "prod", "lab"}][own_keys] = bj::array{"k"};
  const auto text = write_configuration(present, {});
  const auto again = read_configuration(text, {});
  ASSERT_TRUE(again.ok()) << again.failure().field << again.failure().message << "\n" << text;
  EXPECT_EQ(lines(planned(*again, present, {true, false})), "") << text;
  EXPECT_EQ(again->sections, present.sections);
}

} // namespace custos::declarative::declarative_tests
