#include "messages/protocol/attestation/image_parts.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/approved_parts.hpp"
#include "actors/attestation/boot/image_digests.hpp"
#include "actors/attestation/boot/parts_of_boot.hpp"
#include "messages/protocol/attestation/secure_boot_states.hpp"
#include "messages/secure_boot_updates.hpp"
#include "tests/unit/actors/attestation/edited_boot.hpp"
#include "tests/unit/adapters/crypto/authenticode_maker.hpp"

#include <gmock/gmock.h>

namespace custos::attestation::image_parts_tests {
namespace {

using eventlog::signature_kind;
using test::edited_boot;
using test::must;
using testing::HasSubstr;

test::edited_event& variable_in(edited_boot& boot, std::string_view name) {
  return *std::ranges::find_if(boot.events, [&](const test::edited_event& e) {
    const auto variable = eventlog::parse_uefi_variable(as_bytes(e.data));
    return e.pcr == 7 && variable && variable->name == name;
  });
}

edited_boot with_value(edited_boot boot, std::string_view name, const bytes& value) {
  auto& e = variable_in(boot, name);
  const auto old = must(eventlog::parse_uefi_variable(as_bytes(e.data)));
  e.data = as_text(eventlog::make_uefi_variable(old.guid, old.name, value));
  e.digest = test::sha256_of(e.data);
  return boot;
}

edited_boot appending(edited_boot boot, std::string_view name, signature_kind kind,
                      const bytes& entry) {
  auto value =
      to_bytes(must(eventlog::parse_uefi_variable(as_bytes(variable_in(boot, name).data))).data);
  const auto list = eventlog::make_signature_list(kind, eventlog::efi_guid{}, std::array{entry});
  value.insert(value.end(), list.begin(), list.end());
  return with_value(std::move(boot), name, value);
}

edited_boot revoking(edited_boot boot, std::uint8_t hash) {
  return appending(std::move(boot), "dbx", signature_kind::sha256, bytes(32, hash));
}

edited_boot trusting(edited_boot boot, const bytes& certificate) {
  return appending(std::move(boot), "db", signature_kind::x509, certificate);
}

edited_boot with_sbat(edited_boot boot) {
  return with_value(std::move(boot), "SbatLevel", to_bytes(as_bytes("sbat,1,2026\nshim,4\n")));
}

edited_boot with_setting(edited_boot boot) {
  boot.events.insert(boot.events.begin(),
                     {1, eventlog::event_type::efi_action, "x", test::sha256_of("x")});
  return boot;
}

/// The digests stay the same, but no boot option is recognised any more.
edited_boot with_garbled_settings(edited_boot boot) {
  for (auto& e : boot.events)
    if (e.pcr == 1 && e.type != eventlog::event_type::separator)
      e.data = "garbled";
  return boot;
}

class image_parts_test : public testing::Test {
protected:
  image_parts_test() {
    const auto log = golden.log();
    const std::array boots{golden_boot{"golden", log, {}, {}}};
    image = must(build_image(
                     boots, {.name = "web", .version = "1", .with_rule = true, .with_parts = true}))
                .image;
  }

  static banked_boot banked(const test::quoted_boot& quoted) {
    return {quoted.banks().front(), quoted.measured().log(),
            quoted.measured().replayed().banks.front()};
  }
  static boot_evidence evidence(const test::quoted_boot& quoted) {
    return {quoted.banks(), quoted.measured().log(), quoted.measured().replayed()};
  }
  [[nodiscard]] std::vector<image_part> parts_of(const edited_boot& boot) const {
    const test::quoted_boot quoted(boot);
    return parts_of_boot(image, banked(quoted));
  }
  [[nodiscard]] image_part part_of(const edited_boot& boot, part_kind kind) const {
    const auto all = parts_of(boot);
    const auto found = std::ranges::find(all, kind, &image_part::kind);
    return all.at(static_cast<std::size_t>(found - all.begin()));
  }
  void approve(const edited_boot& boot) {
    for (auto& one : parts_of(boot))
      image.parts.push_back(std::move(one));
  }
  void withdraw(const edited_boot& boot, part_kind kind) {
    image.withdrawn_parts.push_back(part_of(boot, kind));
  }
  void allow(secure_boot_updates updates) {
    image.allowed_updates = std::make_shared<const secure_boot_updates>(std::move(updates));
  }
  void approve_for_host(const edited_boot& boot) {
    const test::quoted_boot quoted(boot);
    approvals.push_back(to_accept(image, evidence(quoted)).value());
  }
  /// Stores the boot's PCR 7 by value, as earlier releases did.
  void approve_by_value(const edited_boot& boot) {
    const test::quoted_boot quoted(boot);
    image.firmware.push_back(firmware_of(image, banked(quoted), 1U << 7U));
  }

  /// Judges the boot through the index, as a node does.
  [[nodiscard]] bool accepts(const edited_boot& boot) const {
    object_index<base_image> all;
    all.set("web", std::make_shared<const base_image>(image));
    const image_index images(all);
    const test::quoted_boot quoted(boot);
    const auto given = evidence(quoted);
    const auto is_behind = [&](const accepted_boot& one) {
      return image_behind(one, given, images, {}).image != nullptr;
    };
    return !images.find(given).why || std::ranges::any_of(approvals, is_behind) ||
           match_approved_parts(approvals, given, images, {}).outcome.image != nullptr;
  }

  const bytes owner = crypto::test::make_signer("Owner").cert.der();
  const bytes vendor = crypto::test::make_signer("Vendor 2023").cert.der();
  const edited_boot golden{"machines/debian-12/boot.bin"};
  base_image image;
  std::vector<accepted_boot> approvals;
};

TEST_F(image_parts_test, a_golden_boot_has_the_ids_that_its_image_lists) {
  const auto listed = accepted_parts(image);
  ASSERT_EQ(listed.size(), 5U);
  for (const auto& one : parts_of(golden))
    EXPECT_EQ(std::ranges::count(listed, one.id, &image_part::id), 1) << kind_name(one.kind);
}

TEST_F(image_parts_test, signers_and_lists_are_described_by_what_was_measured) {
  const auto boot = with_sbat(trusting(golden, owner));
  EXPECT_THAT(part_of(boot, part_kind::signers).label, HasSubstr("db: 'Owner'"));
  EXPECT_EQ(part_of(boot, part_kind::sbat_level).label, "sbat,1,2026 shim,4");
}

TEST_F(image_parts_test, signers_combine_with_every_approved_list_and_with_no_other) {
  approve(trusting(golden, owner));
  approve(revoking(golden, 1));
  approve(with_sbat(golden));
  EXPECT_TRUE(accepts(with_sbat(revoking(trusting(golden, owner), 1))));
  EXPECT_FALSE(accepts(revoking(trusting(golden, owner), 2)));
  EXPECT_FALSE(accepts(revoking(trusting(golden, vendor), 1)));
}

TEST_F(image_parts_test, a_list_cannot_stand_in_for_another_variable) {
  approve(revoking(golden, 1));
  auto boot = golden;
  variable_in(boot, "db") = variable_in(boot, "dbx");
  EXPECT_FALSE(accepts(boot));
  boot = golden;
  variable_in(boot, "dbx").digest = variable_in(boot, "SbatLevel").digest;
  EXPECT_FALSE(accepts(boot));
  boot = trusting(golden, owner);
  variable_in(boot, "db").data = variable_in(boot, "dbx").data;
  EXPECT_FALSE(accepts(boot));
}

TEST_F(image_parts_test, a_log_with_false_names_is_approved_only_as_a_whole) {
  auto boot = trusting(golden, owner);
  variable_in(boot, "db").data = variable_in(boot, "dbx").data;
  const auto parts = parts_of(boot);
  EXPECT_EQ(std::ranges::count(parts, part_kind::secure_boot_state, &image_part::kind), 1);
  EXPECT_EQ(std::ranges::count(parts, part_kind::dbx, &image_part::kind), 0);
}

TEST_F(image_parts_test, a_state_without_secure_boot_is_neither_shared_nor_combined) {
  const auto off = with_value(golden, "SecureBoot", {0});
  approve(off);
  EXPECT_FALSE(accepts(off));
  approve_for_host(off);
  approve(revoking(golden, 1));
  allow({{}, true});
  EXPECT_TRUE(accepts(off));
  EXPECT_FALSE(accepts(revoking(off, 1)));
}

TEST_F(image_parts_test, updates_start_from_every_accepted_state) {
  const auto shared = with_sbat(trusting(golden, owner));
  const auto updated = trusting(revoking(shared, 1), vendor);
  const auto plain = image;
  for (int way = 0; way < 3; ++way) {
    image = plain;
    if (way == 0)
      approve(shared);
    else if (way == 1)
      approve_by_value(shared);
    else
      approve_for_host(shared);
    EXPECT_TRUE(accepts(shared)) << way;
    EXPECT_FALSE(accepts(updated)) << way;
    allow({{vendor}, true});
    EXPECT_TRUE(accepts(updated)) << way;
    EXPECT_FALSE(accepts(trusting(updated, owner))) << way;
  }
}

TEST_F(image_parts_test, an_approval_follows_updates_in_an_image_without_parts) {
  image.own_firmware.clear();
  approve_for_host(with_sbat(golden));
  allow({{}, true});
  EXPECT_TRUE(accepts(revoking(with_sbat(golden), 1)));
}

TEST_F(image_parts_test, the_signers_of_one_host_move_on_to_an_approved_list) {
  const auto own = trusting(golden, owner);
  approve_for_host(own);
  approve(revoking(golden, 1));
  withdraw(golden, part_kind::dbx);
  EXPECT_TRUE(accepts(revoking(own, 1)));
  EXPECT_FALSE(accepts(revoking(own, 2)));
  EXPECT_FALSE(accepts(own));
}

TEST_F(image_parts_test, each_part_is_withdrawn_alone) {
  const auto other = with_setting(with_sbat(revoking(trusting(golden, owner), 1)));
  approve(other);
  for (const auto kind :
       {part_kind::settings, part_kind::signers, part_kind::dbx, part_kind::sbat_level}) {
    image.withdrawn_parts = {part_of(golden, kind)};
    EXPECT_THAT(test::refusal_by(image, golden), HasSubstr("was withdrawn")) << kind_name(kind);
    EXPECT_TRUE(accepts(other)) << kind_name(kind);
    image.withdrawn_parts = {part_of(other, kind)};
    EXPECT_TRUE(accepts(golden)) << kind_name(kind);
    EXPECT_FALSE(accepts(other)) << kind_name(kind);
  }
}

TEST_F(image_parts_test, a_state_of_an_earlier_release_is_listed_and_withdrawn) {
  approve_by_value(with_sbat(golden));
  const auto listed = accepted_parts(image);
  const auto state = std::ranges::find(listed, part_kind::secure_boot_state, &image_part::kind);
  ASSERT_NE(state, listed.end());
  image.withdrawn_parts = {*state};
  allow({{}, true});
  EXPECT_FALSE(accepts(with_sbat(golden)));
  EXPECT_FALSE(accepts(revoking(with_sbat(golden), 1)));
  EXPECT_TRUE(accepts(golden));
}

TEST_F(image_parts_test, no_update_starts_from_a_withdrawn_part) {
  allow({{vendor}, true});
  withdraw(golden, part_kind::dbx);
  EXPECT_FALSE(accepts(revoking(golden, 1)));
  image.withdrawn_parts = {part_of(golden, part_kind::signers)};
  EXPECT_FALSE(accepts(trusting(golden, vendor)));
}

TEST_F(image_parts_test, an_update_does_not_revive_withdrawn_signers_in_an_approved_value) {
  const auto own = trusting(golden, owner);
  approve_for_host(own);
  approve_by_value(own);
  allow({{vendor}, true});
  ASSERT_TRUE(accepts(trusting(own, vendor)));
  withdraw(own, part_kind::signers);
  EXPECT_FALSE(accepts(trusting(own, vendor)));
}

TEST_F(image_parts_test, a_flood_of_allowed_authorities_is_not_replayed) {
  auto boot = with_sbat(golden);
  approve_for_host(boot);
  allow({{vendor}, false});
  const auto data = eventlog::make_uefi_variable(
      image_security_guid, "db", eventlog::make_signature(eventlog::efi_guid{}, vendor));
  const test::edited_event authority{7, eventlog::event_type::efi_variable_authority,
                                     std::string(as_text(data)), test::sha256_of(as_text(data))};
  boot.events.insert(boot.events.end(), 20, authority);
  EXPECT_TRUE(accepts(boot));
  boot.events.insert(boot.events.end(), 1000, authority);
  EXPECT_FALSE(accepts(boot));
}

TEST_F(image_parts_test, a_withdrawn_update_is_refused_although_the_image_still_names_it) {
  allow({{owner, vendor}, true});
  const auto updates = advance_parts(image);
  image.withdrawn_parts = {updates.at(0), updates.at(2)};
  EXPECT_FALSE(accepts(trusting(golden, owner)));
  EXPECT_FALSE(accepts(revoking(golden, 1)));
  EXPECT_TRUE(accepts(trusting(golden, vendor)));
}

TEST_F(image_parts_test, a_false_log_does_not_hide_withdrawn_settings) {
  withdraw(golden, part_kind::settings);
  EXPECT_FALSE(accepts(with_garbled_settings(golden)));
  const auto own = with_setting(golden);
  approve_for_host(own);
  ASSERT_TRUE(accepts(with_garbled_settings(own)));
  withdraw(own, part_kind::settings);
  EXPECT_FALSE(accepts(own));
  EXPECT_FALSE(accepts(with_garbled_settings(own)));
}

TEST_F(image_parts_test, a_false_log_does_not_hide_a_withdrawn_list) {
  const auto own = revoking(golden, 1);
  const test::quoted_boot real(own);
  const test::quoted_boot claimed(golden);
  const auto differs = [&] {
    host_additions approved{1U << 7U};
    return match_image(image, real.banks().front(), claimed.measured().log(),
                       claimed.measured().replayed().banks.front(), approved);
  };
  EXPECT_FALSE(differs());
  withdraw(own, part_kind::dbx);
  EXPECT_TRUE(differs());
}

TEST_F(image_parts_test, a_lapsed_part_accepts_nothing) {
  approve(with_setting(revoking(golden, 1)));
  for (auto& one : image.parts)
    one.has_lapsed = true;
  EXPECT_FALSE(accepts(with_setting(golden)));
  EXPECT_FALSE(accepts(revoking(golden, 1)));
}

TEST_F(image_parts_test, approvals_end_no_token_but_withdrawals_and_lapses_do) {
  image_digests digests;
  std::vector<bytes> issued;
  const auto valid_tokens = [&] {
    const auto now = std::make_shared<const base_image>(image);
    const auto count = std::ranges::count_if(
        issued, [&](const bytes& one) { return digests.accepts_all_of(now, one); });
    issued.push_back(digests.of(now));
    return count;
  };
  EXPECT_EQ(valid_tokens(), 0);
  approve(revoking(golden, 1));
  EXPECT_EQ(valid_tokens(), 1);
  approve_by_value(with_sbat(golden));
  EXPECT_EQ(valid_tokens(), 2);
  approve(revoking(golden, 2));
  EXPECT_EQ(valid_tokens(), 3);
  image.parts.front().has_lapsed = true;
  EXPECT_EQ(valid_tokens(), 1) << "only the token from before that part is left";
  withdraw(golden, part_kind::dbx);
  EXPECT_EQ(valid_tokens(), 0);
}

} // namespace
} // namespace custos::attestation::image_parts_tests
