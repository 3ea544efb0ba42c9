#include "actors/attestation/explain/boot_facts.hpp"

#include "actors/attestation/boot/firmware.hpp"
#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/explain/refused_change.hpp"
#include "actors/attestation/token/token.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/writer.hpp"
#include "messages/protocol/attestation/boot_difference.hpp"
#include "messages/protocol/attestation/boot_facts.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/attestation/change_words.hpp"
#include "messages/protocol/attestation/refused_verdict.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>

namespace custos::attestation::boot_facts_tests {
namespace {

using crypto::hash_alg;
using test::must;
using testing::HasSubstr;
namespace et = eventlog::event_type;

/// A log, and the values that a TPM has after `measured`.
struct booted {
  explicit booted(bytes shown, const bytes& measured = {}, std::string of_systemd = {})
      : log(std::move(shown)), os_log(std::move(of_systemd)),
        values(test::values_of(measured.empty() ? log : measured, {hash_alg::sha256})) {}
  booted(const booted&) = delete;

  [[nodiscard]] facts_ptr facts() const { return facts_of_boot(evidence, nullptr); }
  [[nodiscard]] base_image image(const std::string& name) const {
    return must(image_from_log(boot.log(), hash_alg::sha256, default_pcrs, name, "1"));
  }

  bytes log;
  std::string os_log;
  std::vector<pcr_value> values;
  std::vector<quoted_bank> banks = attestation::banks_of(values);
  measured_boot boot = must(measured_boot::read(log, as_bytes(os_log), banks));
  boot_evidence evidence{banks, boot.log(), boot.replayed(), &boot.before_os()};
};

bytes machine(const std::string& file) {
  return test::recorded("machines/" + file + ".bin");
}

std::string shown(const facts_ptr& boot, std::string_view kind) {
  const auto* const fact = fact_of(*boot, kind);
  return fact == nullptr ? "none" : fact->label + (fact->proven ? " (proven)" : " (claimed)");
}

std::string change_between(const bytes& before, const bytes& after) {
  return changed_in_words(difference(*booted(before).facts(), *booted(after).facts()));
}

/// A small boot with GRUB. Each command is a pair of what the log shows and what was measured.
bytes grub_log(const std::string& kernel,
               const std::vector<std::pair<std::string, std::string>>& commands,
               const std::string& initrd = "initrd") {
  constexpr std::array banks{hash_alg::sha256};
  eventlog::writer log(banks);
  log.add_measured(0, et::post_code, as_bytes("code"), as_bytes("code"));
  for (std::uint32_t pcr = 0; pcr < 8; ++pcr)
    log.add_measured(pcr, et::separator, bytes(4), bytes(4));
  for (const auto& [text, measured] : commands)
    log.add_measured(8, et::ipl, as_bytes(text), as_bytes(measured));
  log.add_measured(9, et::ipl, as_bytes("/vmlinuz-" + kernel), as_bytes(kernel));
  log.add_measured(9, et::ipl, as_bytes("/initrd.img"), as_bytes(initrd));
  return to_bytes(byte_view(log.log()));
}

bytes plain_log(const std::string& kernel, const std::string& arguments,
                const std::string& initrd = "initrd") {
  const auto line = "/vmlinuz-" + kernel + " " + arguments;
  return grub_log(kernel, {{"kernel_cmdline: " + line, line}}, initrd);
}

TEST(boot_facts, name_what_a_real_machine_runs) {
  const auto facts = booted(machine("debian-12-command-line/boot")).facts();
  EXPECT_EQ(shown(facts, "secure-boot"), "on (proven)");
  EXPECT_THAT(shown(facts, "signers"), testing::MatchesRegex("db: Microsoft.*KEK: .*proven."));
  EXPECT_THAT(shown(facts, "revocations"), testing::MatchesRegex("dbx: 1 entry; SbatLevel: 20.*"));
  EXPECT_EQ(shown(facts, "boot-loader"), "shim, GRUB (claimed)");
  EXPECT_EQ(shown(facts, "kernel"), "6.12.121+deb12-cloud-amd64 (claimed)");
  EXPECT_THAT(shown(facts, "command-line"), testing::EndsWith("init_on_free=0 quiet (proven)"));
}

TEST(boot_facts, have_the_id_of_the_firmware_in_its_digest) {
  const booted one(machine("debian-12/boot"));
  const auto image = one.image("web");
  EXPECT_THAT(fact_of(*one.facts(), "firmware")->digest,
              testing::StartsWith(firmware_of(image, *in_bank_of(image, one.evidence)).id));
}

TEST(boot_facts, share_memory_where_hosts_are_equal) {
  const auto one = booted(machine("debian-12/boot")).facts();
  const auto other = booted(machine("debian-12-command-line/boot")).facts();
  EXPECT_NE(one->id, other->id);
  EXPECT_EQ(fact_of(*one, "signers"), fact_of(*other, "signers"));
  EXPECT_NE(fact_of(*one, "command-line"), fact_of(*other, "command-line"));
}

TEST(boot_facts, differ_as_the_logs_do) {
  EXPECT_EQ(change_between(machine("debian-12/boot"), machine("debian-12/boot")), "");
  EXPECT_EQ(change_between(machine("debian-12/boot"), machine("debian-12-command-line/boot")),
            "command line: +init_on_free=0");
  EXPECT_EQ(change_between(machine("debian-12-updates/6.1.0-59"),
                           machine("debian-12-updates/6.12.121-after-upgrade")),
            "kernel 6.1.0-59 -> 6.12.121+deb12, a different initrd");
  EXPECT_THAT(change_between(test::recorded("eventlogs/ubuntu-2104-no-dbx.bin"),
                             test::recorded("eventlogs/ubuntu-2104-no-secure-boot.bin")),
              HasSubstr("+Debian Secure Boot Signer +183 hashes"));
}

TEST(boot_facts, make_lost_revocations_unusual) {
  const auto many = booted(test::recorded("eventlogs/ubuntu-2104-no-secure-boot.bin")).facts();
  const auto none = booted(test::recorded("eventlogs/ubuntu-2104-no-dbx.bin")).facts();
  EXPECT_EQ(difference(*many, *none, {1U << 7}).unusual, "Secure Boot has changed");
}

TEST(boot_facts, ignore_a_log_that_the_tpm_contradicts) {
  const auto honest = plain_log("6.1.0-1", "ro");
  const auto facts = booted(honest, plain_log("6.1.0-1", "ro init=/bin/sh")).facts();
  EXPECT_EQ(shown(facts, "command-line"), "none");
  const auto change = difference(*booted(honest).facts(), *facts);
  EXPECT_THAT(sentence_of(change), HasSubstr("no log explains PCR 8"));
  EXPECT_EQ(change.unusual, "its log does not show what it booted");
}

TEST(boot_facts, do_not_prove_arguments_that_are_a_decoy) {
  const std::string real = "/vmlinuz-6.1.0-1 init=/bin/sh";
  const std::string decoy = "/vmlinuz-6.1.0-1 ro";
  const auto honest = plain_log("6.1.0-1", "ro");
  for (const auto& disguise : {"grub_cmd: " + real, std::string("grub_cmd: echo")}) {
    const auto log = grub_log("6.1.0-1", {{disguise, real}, {"kernel_cmdline: " + decoy, decoy}});
    EXPECT_THAT(shown(booted(log).facts(), "command-line"), HasSubstr("(claimed)")) << disguise;
    EXPECT_NE(difference(*booted(honest).facts(), *booted(log).facts()).unusual, "") << disguise;
  }
}

/// Returns the log with one more event, such as root can add after the boot.
bytes with_event(bytes log, std::uint32_t pcr, std::uint32_t type, byte_view data,
                 byte_view measured) {
  constexpr std::array banks{hash_alg::sha256};
  eventlog::writer more(banks);
  const auto header_bytes = static_cast<std::ptrdiff_t>(more.log().size());
  more.add_measured(pcr, type, data, measured);
  log.insert(log.end(), more.log().begin() + header_bytes, more.log().end());
  return log;
}

TEST(boot_facts, do_not_prove_what_root_has_added_after_the_boot) {
  const auto honest = plain_log("6.1.0-1", "ro");
  const auto added = [&honest](std::uint32_t pcr, std::uint32_t type, const bytes& data) {
    return booted(with_event(honest, pcr, type, data, data)).facts();
  };
  const std::array<std::uint8_t, 16> vendor{};
  const auto enabled = eventlog::make_uefi_variable(vendor, "SecureBoot", bytes{1});
  EXPECT_EQ(shown(added(7, et::efi_variable_driver_config, enabled), "secure-boot"),
            "on (claimed)");
  EXPECT_EQ(shown(added(0, et::s_crtm_version, {'9', 0, '.', 0, '9', 0, 0, 0}), "firmware"),
            "9.9 (claimed)");
  EXPECT_EQ(shown(added(12, et::event_tag, {'a'}), "command-line"), "ro (claimed)");
  EXPECT_EQ(shown(booted(honest).facts(), "command-line"), "ro (proven)");
}

TEST(boot_facts, include_what_a_host_moves_into_the_log_of_systemd) {
  const auto honest = plain_log("6.1.0-1", "ro");
  const std::string line = "/evil init=/bin/sh";
  const auto record = "\x1e{\"pcr\":8,\"digests\":[{\"hashAlg\":\"sha256\",\"digest\":\"" +
                      crypto::hex(crypto::sha256(as_bytes(line))) +
                      R"("}],"content_type":"systemd","content":{"string":"ready"}})" + "\n";
  const auto facts =
      booted(honest, with_event(honest, 8, et::ipl, as_bytes(line), as_bytes(line)), record)
          .facts();
  ASSERT_NE(facts->logged & 1U << 8, 0U);
  EXPECT_EQ(shown(facts, "command-line"), "ro (claimed)");
  EXPECT_EQ(difference(*booted(honest).facts(), *facts).unusual, "other kernel arguments");
}

TEST(boot_facts, stay_small_whatever_the_log_has) {
  std::vector<std::pair<std::string, std::string>> commands;
  for (int i = 0; i < 2000; ++i) {
    const auto line =
        (i % 2 == 0 ? "/vmlinuz " : "set a=") + std::to_string(i) + std::string(200, 'x');
    commands.emplace_back("grub_cmd: " + line, line);
  }
  const auto facts = booted(grub_log("6.1.0-1", commands)).facts();
  EXPECT_LT(boost::json::serialize(protocol::encode(*facts)).size(), 5000U);
  EXPECT_THAT(sentence_of(difference(*booted(plain_log("6.1.0-1", "ro")).facts(), *facts)),
              HasSubstr("1000 command lines"));
}

TEST(boot_facts, are_in_the_token) {
  token_claims claims;
  claims.boot = booted(machine("debian-12/boot")).facts();
  const auto signer = must(make_token_signer(must(crypto::generate_p256()), "ES256", "key"));
  const auto token = must(make_token(claims, signer));
  const auto first = token.find('.') + 1;
  const auto payload = must(crypto::from_base64url(token.substr(first, token.rfind('.') - first)));
  const auto document = boost::json::parse(as_text(payload));
  EXPECT_EQ(document.at_pointer("/submods/host/custos/boot/kernel"),
            (boost::json::value{{"digest", fact_of(*claims.boot, "kernel")->digest},
                                {"label", "6.12.121+deb12-cloud-amd64"},
                                {"proven", false}}));
}

class waiting_boot_test : public testing::Test {
protected:
  /// Returns the approval that `log` needs, after the host was accepted with `last_log`.
  needed_approval needed(const bytes& last_log, const bytes& log, const std::string& ids = "") {
    const last_accepted last{ids, "", "web", {10, 20, "web", "1", booted(last_log).facts()}};
    return nearest_to_accept(images, booted(log).evidence, {}, last).value();
  }
  static std::string words_of(const needed_approval& one) { return changed_in_words(one.facts); }

  bytes web = plain_log("6.1.0-1", "ro");
  image_index images{[this] {
    object_index<base_image> all;
    all.set("web", std::make_shared<const base_image>(booted(web).image("web")));
    all.set("lab", std::make_shared<const base_image>(
                       booted(plain_log("5.10.0-9", "ro apparmor=0")).image("lab")));
    return all;
  }()};
};

TEST_F(waiting_boot_test, is_compared_with_the_last_accepted_boot_whatever_its_image) {
  const auto one = needed(web, plain_log("5.10.0-9", "ro apparmor=0", "own"));
  EXPECT_EQ(words_of(one), "image web -> lab, kernel 6.1.0-1 -> 5.10.0-9, a different initrd, "
                           "command line: +apparmor=0");
  EXPECT_EQ(one.facts.unusual, "it moves to another image");
  EXPECT_EQ(one.facts.compared_with, 20);
  EXPECT_EQ(split_change(one.boot.change).description, sentence_of(one.facts));
}

TEST_F(waiting_boot_test, stays_in_its_image_if_another_is_as_near) {
  EXPECT_EQ(needed(web, plain_log("6.1.0-2", "ro")).image_name, "web");
}

TEST_F(waiting_boot_test, shows_again_what_a_withdrawn_approval_had_granted) {
  const auto approved = plain_log("6.1.0-1", "ro selinux=0");
  const auto next = plain_log("6.1.0-1", "ro selinux=0", "new");
  EXPECT_THAT(words_of(needed(approved, next, "0123456789abcdef")), HasSubstr("+selinux=0"));
}

TEST_F(waiting_boot_test, is_compared_with_a_later_acceptance_by_another_node) {
  const auto one = needed(web, plain_log("6.1.0-3", "ro"));
  host_verdict refused;
  refused.change = one.boot.change;
  refused.change_facts = one.facts;
  refused.boot = one.measured;
  refused.image_name = one.image_name;
  refused.granted_again = one.granted_again;
  const auto later = booted(plain_log("6.1.0-2", "ro lockdown=integrity")).facts();
  compare_with_acceptance(refused, {1, 2, one.image_name, "1", later}, false);
  EXPECT_EQ(refused.change, one.boot.change) << "that acceptance is the older one";
  compare_with_acceptance(refused, {30, 40, one.image_name, "1", later}, false);
  EXPECT_EQ(changed_in_words(*refused.change_facts),
            "kernel 6.1.0-2 -> 6.1.0-3, command line: -lockdown=integrity");
  EXPECT_EQ(split_change(refused.change).digest, split_change(one.boot.change).digest);
}

} // namespace
} // namespace custos::attestation::boot_facts_tests
