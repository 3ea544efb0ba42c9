#include "actors/attestation/boot/image_match.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/writer.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"

#include <gtest/gtest.h>

namespace custos::attestation {
namespace {

using namespace test;
using crypto::hash_alg;
namespace et = eventlog::event_type;

/// A log of efi_action events, with the quoted values that belong to it unless changed.
class matching_test : public testing::Test {
protected:
  static constexpr std::array<hash_alg, 1> banks{hash_alg::sha256};
  eventlog::writer log{banks};
  std::vector<pcr_value> values;
  base_image image{"image", "2", "sha256", {}};

  void boot(std::uint32_t pcr, std::initializer_list<const char*> measured) {
    for (const auto* text : measured)
      log.add_hashed(pcr, et::efi_action, as_bytes(text));
    values = values_of(log.log(), {hash_alg::sha256});
  }
  static image_event event(std::string_view text) {
    return {et::efi_action, crypto::digest(hash_alg::sha256, {as_bytes(text)}), std::string(text)};
  }
  pcr_policy& policy(std::uint32_t pcr, pcr_form form,
                     std::initializer_list<const char*> measured = {}) {
    pcr_policy p;
    p.pcr = pcr;
    p.form = form;
    for (const auto* text : measured)
      p.events.push_back(event(text));
    image.pcrs.push_back(std::move(p));
    return image.pcrs.back();
  }
  std::optional<mismatch> match(std::uint32_t mask = all_pcrs) {
    const auto parsed = must(eventlog::parse(log.log()));
    const auto replayed = must(eventlog::replay(parsed, banks));
    quoted_bank quoted;
    quoted.mask = mask;
    for (const auto& v : values)
      quoted.values.at(v.pcr) = v.value;
    return match_image(image, quoted, parsed, *replayed.find(hash_alg::sha256));
  }
  void matches() {
    const auto m = match();
    EXPECT_FALSE(m) << m->why.message;
  }
  mismatch differs(const std::string& check) {
    auto m = match();
    EXPECT_TRUE(m);
    if (!m)
      return {};
    EXPECT_EQ(m->why.check, check) << m->why.message;
    EXPECT_EQ(m->why.code, errc::attestation_failed);
    return *m;
  }
};

TEST_F(matching_test, ordered_events) {
  boot(9, {"a", "b", "c"});
  policy(9, pcr_form::ordered, {"a", "b", "c"});
  matches();
}

TEST_F(matching_test, ordered_events_in_another_order) {
  boot(9, {"a", "c", "b"});
  policy(9, pcr_form::ordered, {"a", "b", "c"});
  const auto m = differs("base-image");
  EXPECT_EQ(m.why.pcr, 9U);
  EXPECT_EQ(m.why.event, 2U); // the header is event 0
  EXPECT_EQ(m.matched_events, 1U);
}

TEST_F(matching_test, ordered_events_more_or_less) {
  boot(9, {"a", "b"});
  auto& p = policy(9, pcr_form::ordered, {"a", "b", "c"});
  EXPECT_FALSE(differs("base-image").why.event);
  p.events.resize(1);
  EXPECT_EQ(differs("base-image").why.event, 2U);
  p.events.clear();
  EXPECT_EQ(differs("base-image").why.event, 1U);
}

// GRUB measures the whole menu first; what was changed in it shows in a later event.
TEST_F(matching_test, a_change_that_a_person_can_see_is_named) {
  const std::string menu(300, 'm');
  const auto command_line = "kernel_cmdline: " + std::string(120, 'x') + " quiet";
  boot(8, {(menu + "new").c_str(), (command_line + " init_on_free=0").c_str()});
  auto& p = policy(8, pcr_form::ordered, {(menu + "old").c_str(), command_line.c_str()});
  p.events[0].hint = eventlog::describe(must(eventlog::parse(log.log())).events[1]);
  const auto m = differs("base-image");
  EXPECT_EQ(m.why.event, 1U);
  EXPECT_NE(m.why.message.find("found '...xxxxxxxxxxxxxxxxxx quiet init_on_free=0'"),
            std::string::npos)
      << m.why.message;
  EXPECT_LT(m.why.message.size(), 600U);
}

TEST_F(matching_test, a_set_in_any_order_and_number) {
  boot(9, {"b", "a", "b"});
  auto& p = policy(9, pcr_form::set, {"a", "b", "c"});
  matches();
  p.events.erase(p.events.begin());
  EXPECT_EQ(differs("base-image").why.event, 2U);
}

TEST_F(matching_test, an_empty_set_accepts_no_event) {
  boot(9, {"a"});
  policy(9, pcr_form::set);
  differs("base-image");
}

TEST_F(matching_test, an_event_of_another_type_is_another) {
  boot(9, {"a"});
  for (const auto form : {pcr_form::ordered, pcr_form::set}) {
    image.pcrs.clear();
    auto& p = policy(9, form, {"a"});
    matches();
    p.events.front().type = et::separator;
    differs("base-image");
  }
}

TEST_F(matching_test, a_digest_of_another_length_is_another) {
  boot(9, {"a"});
  auto& p = policy(9, pcr_form::set, {"a"});
  p.events.front().digest.push_back(0);
  differs("base-image");
  p.events.front().digest.resize(31);
  differs("base-image");
  p.events.front().digest.clear();
  differs("base-image");
}

TEST_F(matching_test, exact_values) {
  boot(9, {"a"});
  auto& p = policy(9, pcr_form::exact);
  EXPECT_EQ(differs("base-image").why.pcr, 9U);
  p.values = {bytes(32, 1), values.at(9).value};
  matches();
  p.values = {bytes(32, 1), bytes(), to_bytes(byte_view(values.at(9).value).first(31))};
  differs("base-image");
}

TEST_F(matching_test, exact_values_need_no_events) {
  boot(9, {"a"});
  values.at(11).value.assign(32, 7); // extended by what writes no log
  auto& p = policy(11, pcr_form::exact);
  p.values = {bytes(32, 7)};
  matches();
  p.form = pcr_form::ordered;
  EXPECT_EQ(differs("event-log-replay").why.pcr, 11U);
}

// Nothing is concluded from the events of a PCR that is known by value or ignored.
TEST_F(matching_test, values_need_no_log_that_leads_to_them) {
  boot(9, {"a"});
  values.at(9).value.assign(32, 7);
  policy(9, pcr_form::exact).values = {bytes(32, 7)};
  matches();
  image.pcrs.clear();
  policy(9, pcr_form::ignored);
  matches();
  for (const auto form : {pcr_form::ordered, pcr_form::set}) {
    image.pcrs.clear();
    policy(9, form, {"a"});
    EXPECT_EQ(differs("event-log-replay").why.pcr, 9U);
  }
}

TEST_F(matching_test, other_pcrs_are_nobodys_business) {
  boot(9, {"a"});
  boot(8, {"x"});
  values.at(8).value.back() ^= 1;
  policy(9, pcr_form::ordered, {"a"});
  matches();
}

// The digest is judged; what the log shows beside it is for people.
TEST_F(matching_test, data_that_was_not_measured_decides_nothing) {
  log.add_measured(9, et::efi_action, as_bytes("said"), as_bytes("measured"));
  values = values_of(log.log(), {hash_alg::sha256});
  auto& p = policy(9, pcr_form::ordered, {"measured"});
  matches();
  p.events = {event("said")};
  differs("base-image");
}

TEST_F(matching_test, a_bank_that_the_log_has_in_part) {
  // As Windows' boot manager writes: two banks by the firmware, then one.
  constexpr std::array<hash_alg, 2> two{hash_alg::sha256, hash_alg::sha384};
  eventlog::writer both(two);
  both.add_hashed(9, et::efi_action, as_bytes("a"));
  const auto whole = both.log();
  eventlog::writer one(banks);
  const auto header = one.log().size();
  one.add_hashed(9, et::efi_action, as_bytes("b"));
  auto joined = whole;
  joined.insert(joined.end(), one.log().begin() + static_cast<long>(header), one.log().end());
  const auto parsed = must(eventlog::parse(joined));
  const auto replayed = must(eventlog::replay(parsed, two));
  policy(9, pcr_form::ordered, {"a", "b"});
  for (const auto alg : two) {
    quoted_bank quoted{alg, all_pcrs, {}};
    for (std::uint32_t pcr = 0; pcr < eventlog::pcrs_max; ++pcr)
      quoted.values.at(pcr) = replayed.find(alg)->value(pcr);
    const auto m = match_image(image, quoted, parsed, *replayed.find(alg));
    if (alg == hash_alg::sha256) {
      EXPECT_FALSE(m) << m->why.message;
    } else {
      ASSERT_TRUE(m);
      EXPECT_EQ(m->why.event, 2U);
      // A host could leave out what its genuine bank says.
      const auto agree = check_banks_agree(std::array{quoted}, parsed, replayed, 1U << 9);
      ASSERT_FALSE(agree);
      EXPECT_EQ(agree.failure().check, "pcr-bank");
    }
  }
}

TEST_F(matching_test, counts_how_far_it_got) {
  boot(9, {"a", "b", "c"});
  boot(8, {"x", "y"});
  policy(9, pcr_form::ordered, {"a", "z"});
  policy(8, pcr_form::ordered, {"x", "y"});
  EXPECT_EQ(differs("base-image").matched_events, 3U);
}

TEST_F(matching_test, a_log_without_the_bank) {
  boot(9, {"a"});
  policy(9, pcr_form::ordered, {"a"});
  const auto parsed = must(eventlog::parse(log.log()));
  quoted_bank quoted;
  quoted.alg = hash_alg::sha384;
  const auto m = match_image(image, quoted, parsed, eventlog::replayed_bank{});
  ASSERT_TRUE(m);
  EXPECT_EQ(m->why.check, "pcr-bank");
}

TEST_F(matching_test, names_and_hints_cannot_steer_a_terminal) {
  boot(9, {"\x1B[2J\nforged log line"});
  policy(9, pcr_form::ordered, {"a"});
  const auto message = differs("base-image").why.message;
  EXPECT_EQ(message.find('\x1B'), std::string::npos);
  EXPECT_EQ(message.find('\n'), std::string::npos);
}

// ---- separators ---------------------------------------------------------------------------------

class matching_firmware_test : public matching_test {
protected:
  void end(const bytes& value = bytes(4, 0)) {
    log.add_hashed(4, et::separator, value);
    values = values_of(log.log(), {hash_alg::sha256});
  }
};

TEST_F(matching_firmware_test, the_firmware_ends_what_is_judged_by_events) {
  boot(4, {"a"});
  for (const auto form : {pcr_form::ordered, pcr_form::set}) {
    image.pcrs.clear();
    policy(4, form, {"a"});
    const auto m = differs("separator");
    EXPECT_EQ(m.why.pcr, 4U);
    EXPECT_FALSE(m.why.event);
  }
  for (const auto form : {pcr_form::ignored, pcr_form::exact}) {
    image.pcrs.clear();
    policy(4, form).values = {values.at(4).value};
    matches();
  }
}

TEST_F(matching_firmware_test, once_and_with_success) {
  boot(4, {"a"});
  end();
  policy(4, pcr_form::set, {"a"})
      .events.push_back({et::separator, crypto::digest(hash_alg::sha256, {bytes(4, 0)}), ""});
  matches();
  end();
  EXPECT_EQ(differs("separator").why.event, 3U);
  log = eventlog::writer(banks);
  boot(4, {"a"});
  end(bytes{1, 0, 0, 0});
  EXPECT_EQ(differs("separator").why.event, 2U);
}

// An error that the image knows is an error all the same.
TEST_F(matching_firmware_test, an_error_that_the_image_expects) {
  boot(4, {"a"});
  end(bytes{1, 0, 0, 0});
  const auto parsed = must(eventlog::parse(log.log()));
  image = must(image_from_log(parsed, hash_alg::sha256, 1U << 4, "image", "2"));
  differs("separator");
}

TEST_F(matching_firmware_test, a_value_that_no_event_explains_stands_for_itself) {
  boot(9, {"a"});
  values.at(4).value.assign(32, 7);
  policy(4, pcr_form::exact).values = {bytes(32, 7)};
  matches();
}

TEST_F(matching_test, pcrs_and_bank_of_an_image) {
  policy(0, pcr_form::ordered);
  policy(7, pcr_form::ignored);
  policy(22, pcr_form::exact);
  EXPECT_EQ(pcrs_of(image), 1U << 0 | 1U << 7 | 1U << 22);
  EXPECT_EQ(must(bank_of(image)), hash_alg::sha256);
  image.bank = "md5";
  EXPECT_FALSE(bank_of(image));
}

// ---- image_from_log -----------------------------------------------------------------------------

TEST(image_from_log, takes_the_events_of_the_pcrs_asked_for) {
  const auto log = recorded("eventlogs/rhel8-uefi.bin");
  const auto parsed = must(eventlog::parse(log));
  const auto image = must(image_from_log(parsed, hash_alg::sha384, 0x90, "rhel", "8.2"));
  EXPECT_EQ(image.name, "rhel");
  EXPECT_EQ(image.version, "8.2");
  EXPECT_EQ(image.bank, "sha384");
  ASSERT_EQ(image.pcrs.size(), 2U);
  EXPECT_EQ(image.pcrs[0].pcr, 4U);
  EXPECT_EQ(image.pcrs[1].pcr, 7U);
  std::size_t next = 0;
  for (const auto& e : parsed.events) {
    if (e.pcr != 4 || e.type == et::no_action)
      continue;
    const auto& taken = image.pcrs[0].events.at(next++);
    EXPECT_EQ(taken.type, e.type);
    EXPECT_EQ(taken.digest, to_bytes(parsed.digest(e, hash_alg::sha384)));
    EXPECT_EQ(taken.hint, eventlog::describe(e));
  }
  EXPECT_EQ(next, image.pcrs[0].events.size());
}

TEST(image_from_log, refuses_what_the_log_does_not_have) {
  const auto log = recorded("eventlogs/glinux-alex.bin");
  const auto parsed = must(eventlog::parse(log));
  const auto bank = image_from_log(parsed, hash_alg::sha512, default_pcrs, "x", "1");
  ASSERT_FALSE(bank);
  EXPECT_EQ(bank.failure().field, "bank");
  EXPECT_FALSE(image_from_log(parsed, hash_alg::sha256, 0, "x", "1"));
  EXPECT_FALSE(image_from_log(parsed, hash_alg::sha256, 1U << 15, "x", "1"));
}

} // namespace
} // namespace custos::attestation
