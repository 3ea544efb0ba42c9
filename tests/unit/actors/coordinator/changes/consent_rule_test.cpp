#include "actors/coordinator/changes/consent_rule.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::coordinator::consent_tests {
namespace {

using enum object_kind;

const std::string ek = '"' + std::string(64, 'a') + '"';
const std::string other_ek = '"' + std::string(64, 'b') + '"';
const std::string bound = R"({"ek_spki_sha256":)" + ek + "}";
const std::string shut_out = R"({"quarantined":true,"ek_spki_sha256":)" + ek + "}";
const std::string keys_of_tpm = R"({"keys":[)" + ek + "]}";

/// An empty text stands for an object that does not exist.
object_change change(object_kind kind, const std::string& before, const std::string& after,
                     std::string name = "x") {
  const auto document = [](const std::string& text) {
    return text.empty() ? maybe_document() : boost::json::parse(text).as_object();
  };
  return {kind, std::move(name), document(before), document(after)};
}

std::string access(const std::string& members) {
  return R"({"access":{)" + members + "}}";
}

std::string owners(const std::string& members) {
  return R"({"owners":{)" + members + "}}";
}

std::string pcr_9(const std::string& form) {
  return R"({"pcrs":[{"pcr":9,"form":")" + form + R"("}]})";
}

struct lifting {
  object_kind kind;
  std::string strict, relaxed;
  const char* words;
};

const std::vector<lifting>& liftings() {
  static const std::vector<lifting> all{
      {host, shut_out, bound, "ends the quarantine of x"},
      {host, bound, "", "forgets the TPM of x"},
      {quarantine, keys_of_tpm, "", "ends the quarantine of x"},
      {quarantine, "{}", "", "ends the quarantine of x"},
      {quarantine, "{}", R"({"until_admission":true})", "ends the quarantine of x"},
      {host_boots, "{}", R"({"boots":[{"id":"0123456789abcdef"}]})", "accepts the boot 0123"},
      {key_revocation, "{}", "", "ends the revocation of the key x"},
      {key_holder, R"({"first_generation":1})", "{}", "keys that were moved away"},
      {token_key, "{}", "", "deletes the signing key x"},
      {software_ban, R"({"package":"xz"})", "", "ends the ban of xz"},
      {software_ban, R"({"package":"xz"})", R"({"package":"xz","version":"5"})", "ban of xz"},
      {software_source, R"({"origin":"Debian"})", "{}", "any origin"},
      {denial, R"({"model":"a"})", "", "removes the denial x"},
      {denial, R"({"model":"a"})", R"({"model":"a","firmware":"id:0007"})", "changes the denial"},
      {tpm_ca, "{}", R"({"profile":"relaxed"})", "relaxes the profile"},
      {settings, R"({"open_enrolment":false})", "{}", "opens enrolment"},
      {settings, R"({"open_enrolment":false})", "", "opens enrolment"},
      {settings, R"({"services_enabled":false})", "{}", "enables the cluster"},
      {settings, R"({"require_crls":true})", "{}", "require_crls"},
      {settings, R"({"require_safe_clock":true})", "{}", "require_safe_clock"},
      {settings, R"({"require_endorsement_keys":true})", "{}", "require_endorsement_keys"},
      {settings, "", R"({"require_certificate_validation":false})", "certificate_validation"},
      {settings, "{}", R"({"allow_sha1":true})", "allow_sha1"},
      {settings, "{}", R"({"allow_sha1_certificates":true})", "allow_sha1_certificates"},
      {settings, "{}", R"({"allow_unextended_banks":true})", "allow_unextended_banks"},
      {settings, "{}", R"({"ek_certificate_dates":"ek_may_expire"})", "ek_certificate_dates"},
      {settings, "{}", R"({"audit_only":["clock"]})", "stops enforcing the check clock"},
      {base_image, "{}", R"({"audit_only":true})", "audit-only"},
      {base_image, pcr_9("ordered"), "{}", "from checking PCR 9"},
      {base_image, pcr_9("ordered"), pcr_9("ignored"), "from checking PCR 9"},
      {base_image, pcr_9("ordered"), pcr_9("set"), "in any order"},
      {base_image, R"({"secure_boot":{"enabled":true}})", "{}", "drops the Secure Boot demand"},
      {base_image, R"({"secure_boot":{"enabled":true}})", R"({"secure_boot":{"enabled":false}})",
       "relaxes the Secure Boot demand"},
      {base_image, R"({"ima":{}})", "{}", "drops the IMA policy"},
      {base_image, R"({"ima":{}})", R"({"ima":{"ignored":["/tmp"]}})", "relaxes the IMA policy"},
      {base_image, R"({"withdrawn_firmware":[{"id":"f1"}]})", "{}", "ends the withdrawal of"},
      {base_image, R"({"withdrawn_parts":[{"id":"p1"}]})", "{}", "ends the withdrawal of"},
      {base_image, R"({"unmarked_initrds":[)" + ek + "]}", "{}", "does not mark its end"},
      {base_image, "{}", R"({"updates":{"command_lines":["quiet"]}})", "without an approval"},
      {base_image, "{}", R"({"firmware":[{"id":"f1"}]})", "more firmware"},
      {base_image, "{}", R"({"secure_boot_updates":{"revocations":true}})",
       "Secure Boot's databases"},
      {host_group, R"({"hosts":["a"]})", R"({"hosts":["a","*"]})", "every host"},
      {key_provider, access(R"("hosts":["a"])"), "{}", "admit any host"},
      {key_provider, access(R"("host_groups":["a"])"), access(R"("host_patterns":["*"])"),
       "admit any host"},
      {key_provider, access(R"("images":["a"])"), "{}", "admit any image"},
      {key_provider, access(R"("machines":["a"])"), "{}", "admit any virtual machine"},
      {key_provider, access(R"("claims":{"phase":["initramfs"]})"), "{}",
       "drops the claim phase=initramfs"},
      {key_provider, access(R"("claims":{"phase":["initramfs"]})"),
       access(R"("claims":{"phase":["initramfs","system"]})"), "to initramfs,system"},
      {key_provider, owners(R"("new_keys":"host")"), owners(R"("new_keys":"shared")"), "shares"},
      {key_provider, owners(R"("new_keys":"host")"), owners(R"("new_keys":"group:a")"), "shares"},
      {key_provider, owners(R"("machine_group":"a")"), "{}", "virtual machines"},
      {key_provider, owners(R"("new_keys":"host","unowned":"refuse")"),
       owners(R"("new_keys":"host")"), "keys that have no owner"},
      {key_provider, "{}", R"({"limits":{"days_without_node":7}})", "for 7 days"},
      {key_provider, "{}", R"({"legacy_ciphers":true})", "legacy ciphers"},
      {key_provider, R"({"type":"native"})", "", "with its primary keys"}};
  return all;
}

TEST(consent_rule, names_each_lifted_restriction_but_not_its_opposite_or_its_repetition) {
  for (const auto& [kind, strict, relaxed, words] : liftings()) {
    SCOPED_TRACE(std::string(to_string(kind)) + ": " + strict + " to " + relaxed);
    const auto effects = effects_needing_consent({change(kind, strict, relaxed)});
    ASSERT_EQ(effects.size(), 1U);
    EXPECT_TRUE(effects.front().contains(words)) << effects.front();
    EXPECT_TRUE(effects_needing_consent({change(kind, relaxed, strict)}).empty());
    EXPECT_TRUE(effects_needing_consent({change(kind, relaxed, relaxed)}).empty());
  }
}

TEST(consent_rule, names_a_machine_group_that_gets_the_keys_of_other_hosts) {
  const auto effects =
      effects_needing_consent({change(key_provider, owners(R"("new_keys":"host")"),
                                      owners(R"("new_keys":"host","machine_group":"a")"))});
  ASSERT_EQ(effects.size(), 1U);
  EXPECT_TRUE(effects.front().contains("every host of the group a")) << effects.front();
}

protocol::change_impact unknown_impact() {
  protocol::change_impact out;
  out.unknown.emplace_back("n2: it does not answer");
  return out;
}

TEST(consent_rule, lets_a_site_grow_even_if_the_effect_is_unknown) {
  for (const auto& one :
       {change(host_group, "", R"({"hosts":["*"]})"),
        change(host_group, R"({"hosts":["a"]})", R"({"hosts":["a","b"],"description":"c"})"),
        change(key_provider, "", R"({"type":"native"})"),
        change(key_provider, access(R"("hosts":["a"])"), access(R"("hosts":["a","b"])")),
        change(key_provider, access(R"("images":["a"])"), access(R"("images":["a","b"])")),
        change(base_image, "", pcr_9("ordered")), change(tpm_ca, "", "{}"),
        change(endorsement_key, "", "{}"), change(host, "", bound),
        change(software_allowance, "", "{}"), change(key_holder, "", R"({"received":["a"]})"),
        change(settings, "{}", R"({"ear_claims":"both"})")}) {
    SCOPED_TRACE(boost::json::serialize(*one.after));
    EXPECT_TRUE(effects_needing_consent({one}).empty());
    EXPECT_FALSE(costs_keys({one}, unknown_impact()));
  }
}

TEST(consent_rule, doubts_what_may_take_keys) {
  for (const auto& one :
       {change(host_group, R"({"hosts":["a"]})", R"({"hosts":["b"]})"),
        change(host_group, "{}", ""), change(key_provider, "{}", access(R"("hosts":["a"])")),
        change(key_provider, "{}", access(R"("claims":{"ima":["true"]})")),
        change(denial, "", R"({"model":"a"})"), change(key_revocation, "", "{}"),
        change(key_holder, "", R"({"first_generation":1})"),
        change(settings, "", R"({"require_crls":true})")}) {
    SCOPED_TRACE(to_string(one.kind));
    EXPECT_TRUE(costs_keys({one}, unknown_impact()));
    EXPECT_FALSE(costs_keys({one}, {}));
  }
}

TEST(consent_rule, never_holds_up_a_quarantine_but_what_comes_with_it) {
  auto impact = unknown_impact();
  impact.losing.add("x");
  object_changes changes{change(quarantine, "", "{}"), change(host, bound, shut_out)};
  EXPECT_TRUE(effects_needing_consent(changes).empty());
  EXPECT_FALSE(costs_keys(changes, impact));
  changes.push_back(change(host_group, "{}", ""));
  EXPECT_TRUE(costs_keys(changes, impact));
}

TEST(consent_rule, follows_a_binding_and_a_quarantine_to_another_name) {
  const std::string boots = R"({"boots":[{"id":"0123456789abcdef"}]})";
  EXPECT_TRUE(
      effects_needing_consent({change(host, bound, ""), change(host, "", bound, "y"),
                               change(host_boots, boots, ""), change(host_boots, "", boots, "y")})
          .empty());
  EXPECT_TRUE(
      effects_needing_consent({change(host, shut_out, ""), change(quarantine, keys_of_tpm, ""),
                               change(quarantine, "", keys_of_tpm, "y")})
          .empty());
  EXPECT_EQ(effects_needing_consent({change(host, shut_out, "")}).size(), 1U);
  EXPECT_EQ(effects_needing_consent({change(host, bound, R"({"ek_spki_sha256":)" + other_ek + "}")})
                .size(),
            1U);
}

} // namespace
} // namespace custos::coordinator::consent_tests
