#include "cluster/config/common_version.hpp"

#include "cluster/config/config_state.hpp"
#include "cluster/config/state_image.hpp"

#include <gtest/gtest.h>

// What the members of a cluster have in common while it is upgraded.
namespace custos::cluster {
namespace {

object_version version_of(object_kind kind, std::string_view name, std::string_view document) {
  const auto object = read_object(kind, name, document);
  EXPECT_TRUE(object.ok()) << object.failure().field << " " << object.failure().message;
  return object ? first_version_of(*object) : object_version{};
}

std::string image_with(std::string_view members) {
  return R"({"version":"1","pcrs":[{"pcr":4,"form":"set","events":[]}])" + std::string(members) +
         "}";
}

TEST(common_version, names_what_the_first_release_does_not_know) {
  const auto of_image = [](std::string_view members) {
    return version_of(object_kind::base_image, "web", image_with(members)).because;
  };
  EXPECT_EQ(of_image(""), "");
  EXPECT_EQ(of_image(R"(,"secure_boot":{"enabled":true,"strict":true})"), "/secure_boot/strict");
  EXPECT_EQ(of_image(R"(,"secure_boot":{"enabled":true})"), "");
  EXPECT_EQ(of_image(R"(,"bank":"sha1")"), "/bank");
  EXPECT_EQ(of_image(R"(,"ima":{"violations":"noted"})"), "/ima/violations");
  EXPECT_EQ(of_image(R"(,"ima":{"ignored":["memfd:"]})"), "/ima/ignored");
  EXPECT_EQ(of_image(R"(,"ima":{"ignored":["/var/"]})"), "");
  const auto of_settings = [](std::string_view document) {
    return version_of(object_kind::settings, "settings", document).number;
  };
  EXPECT_EQ(of_settings("{}"), 1U);
  EXPECT_EQ(of_settings(R"({"ear_claims":"both"})"), 1U);
  EXPECT_EQ(of_settings(R"({"ear_claims":"veraison"})"), 2U);
  EXPECT_EQ(of_settings(R"({"allow_unextended_banks":true})"), 2U);
  key_provider disk;
  EXPECT_EQ(first_version_of(disk).number, 1U);
  disk.device = {{"serial_number", "SN-1"}};
  EXPECT_EQ(first_version_of(disk).because, "/device");
  tpm_ca makers;
  makers.certificates.resize(32);
  EXPECT_EQ(first_version_of(makers).number, 1U);
  makers.certificates.resize(33);
  EXPECT_EQ(first_version_of(makers).because, "/certificates");
}

TEST(common_version, names_what_the_second_release_does_not_know) {
  const auto of_image = [](std::string_view members) {
    return version_of(object_kind::base_image, "web", image_with(members));
  };
  EXPECT_EQ(of_image("").number, 1U);
  const auto version = of_image(R"(,"version_of":"rack")");
  EXPECT_EQ(version.number, 3U);
  EXPECT_EQ(version.because, "/version_of");
  // What is newest decides, whatever else there is.
  EXPECT_EQ(of_image(R"(,"bank":"sha1","version_of":"rack")").number, 3U);
  base_image updated;
  updated.updates = update_rule{};
  EXPECT_EQ(first_version_of(updated).because, "/updates");
  EXPECT_EQ(first_version_of(host_boots{}).number, 3U);
  EXPECT_EQ(check_common_version(host_boots{}, 2).failure().code, errc::unsupported);
  EXPECT_TRUE(check_common_version(host_boots{}, 3));
}

TEST(common_version, names_what_the_third_release_does_not_know) {
  key_provider p;
  EXPECT_TRUE(check_common_version(p, 1));
  p.limits.days_without_node = 7;
  EXPECT_EQ(check_common_version(p, 3).failure().field, "/limits/days_without_node");
  p.access.claims["phase"] = {"initramfs"};
  EXPECT_EQ(check_common_version(p, 3).failure().field, "/access/claims/phase");
  p.access.machines = {"db-*"};
  EXPECT_EQ(check_common_version(p, 3).failure().field, "/access/machines");
  EXPECT_TRUE(check_common_version(p, 4));
}

TEST(common_version, is_no_configuration_and_does_not_fall) {
  const config_state before;
  EXPECT_EQ(before.version(), 1U);
  const auto raised = before.apply(raise_to(2));
  ASSERT_TRUE(raised.ok()) << raised.failure().message;
  EXPECT_EQ(raised->next.version(), 2U);
  EXPECT_EQ(raised->next.snapshot()->version.number, 2U);
  EXPECT_EQ(raised->next.revision(), before.revision());
  EXPECT_EQ(raised->next.fingerprint(), before.fingerprint());
  EXPECT_NE(raised->next.state_hash(), before.state_hash());
  EXPECT_EQ(raised->next.apply(raise_to(1)).failure().code, errc::forbidden);
  auto erase = raise_to(3);
  erase.action = config_action::erase;
  erase.document.clear();
  EXPECT_EQ(raised->next.apply(erase).failure().code, errc::forbidden);
}

TEST(common_version, owners_and_closed_enrolment_need_version_5) {
  key_provider owned;
  owned.owners.new_keys = "host";
  attestation_settings closed;
  closed.open_enrolment = false;
  for (const auto& object : std::vector<config_object>{owned, closed, key_holder{}}) {
    EXPECT_FALSE(check_common_version(object, 4));
    EXPECT_TRUE(check_common_version(object, 5));
  }
  EXPECT_FALSE(check_erasable(object_kind::key_holder, "a", 4));
}

TEST(common_version, only_host_groups_with_login_audiences_need_version_9) {
  host_group group;
  EXPECT_TRUE(check_common_version(group, 1));
  EXPECT_EQ(write_object(group).find("login"), std::string::npos);
  group.login_audiences = {"vault"};
  EXPECT_FALSE(check_common_version(group, 8));
  EXPECT_TRUE(check_common_version(group, 9));
}

TEST(common_version, revoked_keys_need_version_8_and_change_the_image_only_while_there_are_any) {
  constexpr std::size_t version_at = 8;
  EXPECT_FALSE(check_common_version(key_revocation{}, 7));
  EXPECT_FALSE(check_erasable(object_kind::key_revocation, "a", 7));
  const auto eighth = config_state().apply(raise_to(8))->next;
  EXPECT_EQ(encode_state(eighth).at(version_at), 3);
  const auto holding = eighth.apply(
      {.kind = object_kind::key_holder, .name = "a", .document = "{}", .actor = "ann"});
  EXPECT_EQ(encode_state(holding->next).at(version_at), 5);
  const auto revoked = eighth.apply(
      {.kind = object_kind::key_revocation, .name = "a", .document = "{}", .actor = "ann"});
  EXPECT_EQ(encode_state(revoked->next).at(version_at), 8);
  EXPECT_TRUE(decode_state(encode_state(revoked->next))->snapshot()->key_revocations.contains("a"));
}

TEST(common_version, withdrawals_need_version_10_and_change_the_image_only_while_there_are_any) {
  constexpr std::size_t version_at = 8;
  EXPECT_FALSE(check_common_version(withdrawal{}, 9));
  EXPECT_FALSE(check_erasable(object_kind::withdrawal, "a", 9));
  const auto tenth = config_state().apply(raise_to(10))->next;
  EXPECT_EQ(encode_state(tenth).at(version_at), 3);
  const auto put = [&tenth](const char* document) {
    return tenth.apply(
        {.kind = object_kind::withdrawal, .name = "a", .document = document, .actor = "ann"});
  };
  EXPECT_FALSE(put(R"({"keys":["no digest"]})"));
  const auto image = encode_state(put(R"({"generation":7})")->next);
  EXPECT_EQ(image.at(version_at), 10);
  EXPECT_EQ(decode_state(image)->snapshot()->withdrawals.find("a")->second.generation, 7);
}

TEST(common_version, an_image_of_the_state_is_as_old_as_the_cluster) {
  constexpr std::size_t version_at = 8;
  const config_state first;
  const auto old_image = encode_state(first);
  EXPECT_EQ(old_image.at(version_at), 1);
  ASSERT_TRUE(decode_state(old_image).ok());
  const auto second = first.apply(raise_to(2))->next;
  const auto image = encode_state(second);
  EXPECT_EQ(image.at(version_at), 2);
  const auto read = decode_state(image);
  ASSERT_TRUE(read.ok()) << read.failure().message;
  EXPECT_EQ(read->version(), 2U);
  EXPECT_EQ(read->state_hash(), second.state_hash());
  EXPECT_EQ(encode_state(second.apply(raise_to(3))->next).at(version_at), 3);
  EXPECT_EQ(encode_state(second.apply(raise_to(4))->next).at(version_at), 3);
  const auto fifth = second.apply(raise_to(5))->next;
  EXPECT_EQ(encode_state(fifth).at(version_at), 3);
  const auto holding =
      fifth.apply({.kind = object_kind::key_holder, .name = "a", .document = "{}", .actor = "ann"});
  EXPECT_EQ(encode_state(holding->next).at(version_at), 5);
  EXPECT_EQ(decode_state(encode_state(holding->next))->count(object_kind::key_holder), 1U);
}

} // namespace
TEST(names_with_spaces, are_for_tpm_cas_and_endorsement_keys_once_all_nodes_know_them) {
  for (const auto kind : {object_kind::tpm_ca, object_kind::endorsement_key}) {
    EXPECT_TRUE(check_object_name(kind, "Infineon OPTIGA RSA"));
    for (const auto* const name : {"", " ", " a", "a ", "a  b", "a\tb", "a\r\nb", "a /b", "a \"b"})
      EXPECT_FALSE(check_object_name(kind, name)) << name;
  }
  EXPECT_FALSE(check_object_name(object_kind::key_provider, "a b"));
  const tpm_ca maker{"Infineon OPTIGA RSA", {}};
  EXPECT_EQ(check_common_version(maker, 2).failure().field, "/name");
  EXPECT_TRUE(check_common_version(maker, 3));
}

TEST(erasures, of_what_earlier_nodes_do_not_know_stay_out_of_the_log) {
  EXPECT_EQ(check_erasable(object_kind::tpm_ca, "a b", 2).failure().code, errc::not_found);
  EXPECT_EQ(check_erasable(object_kind::host_boots, "web", 2).failure().code, errc::not_found);
  EXPECT_TRUE(check_erasable(object_kind::tpm_ca, "a-b", 1));
  EXPECT_TRUE(check_erasable(object_kind::tpm_ca, "a b", 3));
}

} // namespace custos::cluster
