#include "actors/attestation/boot/next_boot.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "tests/unit/actors/attestation/announced_boot.hpp"
#include "tests/unit/adapters/crypto/authenticode_maker.hpp"

#include <gmock/gmock.h>

// What a host may boot next without a person, and what it may not.
namespace custos::attestation {
namespace {

using crypto::hash_alg;
using test::announced;
using test::command;
using test::must;
using test::recorded;
using testing::ElementsAre;
using testing::HasSubstr;

const std::string arguments =
    "root=UUID=c0570500-0000-4000-8000-000000000003 ro console=ttyS0 systemd.show_status=0 quiet";

/// A machine that has booted Linux 6.1.0-59 and got the package of 6.12.121.
class next_boot_test : public testing::Test {
protected:
  next_boot_test() {
    image.updates = update_rule{{ca.cert.der()}, {}};
    next.signatures = {crypto::test::sign_program(kernel(), ca)};
  }

  static bytes boot(const std::string& name) {
    return recorded("machines/debian-12-updates/" + name + ".bin");
  }
  /// The Authenticode digest of the new kernel.
  [[nodiscard]] bytes kernel() const {
    bytes out;
    for (const auto& e : next.events)
      if (e.pcr == 4)
        out = e.digest;
    return out;
  }
  [[nodiscard]] result<accepted_boot> judged() const {
    return judge_next_boot(next, image, must(measured_boot::read(log, {}, {})), quoted);
  }
  [[nodiscard]] std::string refusal() const {
    const auto out = judged();
    EXPECT_FALSE(out);
    if (out)
      return "accepted: " + out->change;
    EXPECT_EQ(out.failure().code, errc::forbidden);
    return out.failure().message;
  }
  pcr_policy& policy_of(std::uint32_t pcr) {
    return *std::ranges::find(image.pcrs, pcr, &pcr_policy::pcr);
  }
  /// Makes `running` the host's boot and its image, and announces the same boot again.
  void run(bytes running) {
    log = std::move(running);
    const auto rule = image.updates;
    image = must(
        image_from_log(must(eventlog::parse(log)), hash_alg::sha256, default_pcrs, "rack", "1"));
    image.updates = rule;
    next = announced(log);
  }
  /// Runs the recorded unified kernel image, and announces it with its sections.
  void run_unified_kernel() {
    run(recorded("machines/debian-13-uki/boot.bin"));
    const auto parsed = must(eventlog::parse(log));
    for (const auto& e : parsed.events)
      if (e.pcr == 11)
        next.events.push_back({e.pcr, e.type, to_bytes(parsed.digest(e, hash_alg::sha256)), ""});
  }
  /// In place of the measurement with this text.
  void replace(const std::string& text, const predicted_event& by) {
    for (auto& e : next.events)
      if (e.text.find(text) != std::string::npos) {
        e = by;
        return;
      }
    ADD_FAILURE() << text;
  }

  const crypto::test::signer ca = crypto::test::make_signer("Test Secure Boot CA");
  std::vector<pcr_value> quoted;
  bytes log = boot("6.1.0-59");
  const bytes later = boot("6.12.121-after-upgrade");
  base_image image =
      must(image_from_log(must(eventlog::parse(log)), hash_alg::sha256, default_pcrs, "rack", "1"));
  predicted_boot next = announced(later);
};

TEST_F(next_boot_test, a_signed_kernel_is_accepted_with_the_values_that_it_will_lead_to) {
  const auto accepted = judged();
  ASSERT_TRUE(accepted) << accepted.failure().message;
  EXPECT_EQ(accepted->image, "rack");
  EXPECT_EQ(accepted->id, id_of(*accepted));
  EXPECT_TRUE(accepted->by.empty());
  EXPECT_EQ(accepted->change,
            "kernel 6.1.0-59 -> 6.12.121+deb12, a different initrd; firmware, Secure Boot "
            "and boot loader are equal");
  const auto values =
      must(eventlog::replay(must(eventlog::parse(later)), std::array{hash_alg::sha256}));
  EXPECT_EQ(pcrs_of(*accepted), 1U << 4U | 1U << 8U | 1U << 9U | 1U << 12U);
  for (const auto& p : accepted->pcrs)
    EXPECT_EQ(p.value, to_bytes(values.banks.front().value(p.pcr))) << "PCR " << p.pcr;
}

TEST_F(next_boot_test, approved_firmware_stays_approved_but_the_old_kernel_is_replaced) {
  const bytes approved(32, 7);
  accepted_boot running;
  running.pcrs = {{0, approved}, {4, approved}, {12, approved}};
  auto expected = must(judged());
  expected.pcrs.insert(expected.pcrs.begin(), running.pcrs.front());
  const auto accepted =
      must(judge_next_boot(next, image, must(measured_boot::read(log, {}, {})), quoted, &running));
  EXPECT_EQ(pcrs_of(accepted), pcrs_of(expected));
  EXPECT_EQ(accepted.id, id_of(expected));
}

TEST_F(next_boot_test, what_runs_already_needs_no_signature) {
  next = announced(log);
  const auto accepted = judged();
  ASSERT_TRUE(accepted) << accepted.failure().message;
  EXPECT_EQ(accepted->change, "");
}

TEST_F(next_boot_test, needs_an_update_rule_and_its_bank) {
  image.updates.reset();
  EXPECT_THAT(refusal(), HasSubstr("rack accepts no updates"));
  image.updates = update_rule{{ca.cert.der()}, {}};
  image.bank = "sha384";
  EXPECT_THAT(refusal(), HasSubstr("judges the bank sha384"));
}

// ---- programs

TEST_F(next_boot_test, an_unsigned_program_is_refused) {
  next.signatures.clear();
  EXPECT_THAT(refusal(), HasSubstr("nobody whom base image rack trusts signed"));
}

TEST_F(next_boot_test, a_signature_of_another_signer_is_refused) {
  next.signatures = {
      crypto::test::sign_program(kernel(), crypto::test::make_signer("Test Secure Boot CA"))};
  EXPECT_THAT(refusal(), HasSubstr("not among the signers"));
}

TEST_F(next_boot_test, a_signature_for_another_file_is_refused) {
  next.signatures = {crypto::test::sign_program(crypto::sha256(to_bytes("other")), ca)};
  EXPECT_THAT(refusal(), HasSubstr("nobody whom base image rack trusts signed"));
}

TEST_F(next_boot_test, one_unsigned_program_among_signed_ones_is_refused) {
  next.events.insert(
      next.events.begin(),
      {4, 0x80000003, to_bytes(byte_view(crypto::sha256(to_bytes("rootkit")))), "shimx64.efi"});
  EXPECT_THAT(refusal(), HasSubstr("signed shimx64.efi"));
}

// ---- command lines

TEST_F(next_boot_test, another_command_line_is_refused_unless_the_rule_has_it) {
  replace("kernel_cmdline",
          command("kernel_cmdline: ", "/boot/vmlinuz " + arguments + " lockdown=none"));
  EXPECT_THAT(refusal(), HasSubstr("another command line: root="));
  image.updates->command_lines = {"root=UUID=* ro console=ttyS0 *quiet"};
  EXPECT_THAT(refusal(), HasSubstr("another command line"));
  image.updates->command_lines.push_back("root=UUID=* lockdown=none");
  EXPECT_TRUE(judged());
}

TEST_F(next_boot_test, a_hidden_command_line_is_refused) {
  const std::string evil = "/boot/vmlinuz " + arguments + " init=/bin/sh";
  auto hidden = command("kernel_cmdline: ", evil);
  for (const std::string shown :
       {"", "kernel_cmdline: /boot/vmlinuz quiet", "grub_cmd: set timeout=0", "quiet"}) {
    const auto before = next;
    hidden.text = shown;
    replace("kernel_cmdline", hidden);
    EXPECT_THAT(refusal(), HasSubstr("not what was measured")) << shown;
    next = before;
  }
}

TEST_F(next_boot_test, a_command_line_that_looks_like_a_command_is_refused) {
  for (const std::string kernel :
       {"\"/boot/vm linuz\"", "2048+16384", "+8", "(hd0,gpt2)/vmlinuz"}) {
    const auto before = next;
    replace("kernel_cmdline", command("grub_cmd: ", kernel + " init=/bin/sh"));
    EXPECT_THAT(refusal(), HasSubstr("another command line")) << kernel;
    next = before;
  }
  // The kernel's own measurement would read "vmlinuz init=/bin/sh", as a command does.
  for (const std::string start :
       {"linux vmlinuz init=/bin/sh", "! linux vmlinuz init=/bin/sh",
        "time time linux vmlinuz init=/bin/sh", "chainloader /boot/vmlinuz",
        "chainloader /boot/vmlinuz init=/bin/sh"}) {
    const auto before = next;
    replace("grub_cmd: linux", command("grub_cmd: ", start));
    EXPECT_THAT(refusal(), HasSubstr("in a way that is not judged")) << start;
    next = before;
  }
}

TEST_F(next_boot_test, a_kernel_path_cannot_carry_arguments) {
  const auto before = next;
  const auto with_path = [&](const std::string& path) {
    next = before;
    replace("kernel_cmdline", command("kernel_cmdline: ", path + " " + arguments));
  };
  for (const std::string separator : {"\t", "\n", "\r", "\v", "\f", "\xA0", "\""}) {
    with_path("/vmlinuz" + separator + "single");
    EXPECT_THAT(refusal(), HasSubstr("may contain only")) << int{separator.front()};
  }
  for (const std::string path : {"/@rootfs/boot/vmlinuz-6.1~rc1+x_y", "(hd0,gpt2)/vmlinuz"}) {
    with_path(path);
    EXPECT_TRUE(judged()) << path;
  }
}

TEST_F(next_boot_test, commands_without_a_command_line_are_refused) {
  replace("kernel_cmdline", command("grub_cmd: ", "true"));
  EXPECT_THAT(refusal(), HasSubstr("have no kernel command line"));
}

TEST_F(next_boot_test, arguments_in_utf_16_are_refused) {
  next.events.push_back(command("", std::string("r\0w\0", 4)));
  EXPECT_THAT(refusal(), HasSubstr("not a command of GRUB"));
}

TEST_F(next_boot_test, needs_an_image_that_judges_the_commands_of_grub) {
  policy_of(8).form = pcr_form::ignored;
  EXPECT_THAT(refusal(), HasSubstr("does not judge the kernel's arguments"));
  policy_of(9).form = pcr_form::ignored;
  EXPECT_TRUE(judged()) << "this image accepts any arguments anyway";
}

TEST_F(next_boot_test, a_unified_kernel_must_boot_without_other_arguments) {
  run_unified_kernel();
  const auto accepted = judged();
  ASSERT_TRUE(accepted) << accepted.failure().message;
  ASSERT_EQ(pcrs_of(*accepted), 1U << 4U | 1U << 8U | 1U << 9U | 1U << 12U);
  EXPECT_EQ(accepted->pcrs.at(1).value, bytes(32, 0));
  EXPECT_EQ(accepted->pcrs.at(3).value, bytes(32, 0));
}

TEST_F(next_boot_test, a_plain_entry_of_systemd_boot_is_refused) {
  run_unified_kernel();
  std::erase_if(next.events, [](const predicted_event& e) { return e.pcr == 11; });
  EXPECT_THAT(refusal(), HasSubstr("does not judge the kernel's arguments"));
  next.events.push_back(command("kernel_cmdline: ", "/vmlinuz quiet"));
  image.updates->command_lines = {"quiet"};
  EXPECT_THAT(refusal(), HasSubstr("does not judge the kernel's arguments"))
      << "the host could extend PCR 8 with this line after it has booted";
}

TEST_F(next_boot_test, is_refused_if_the_host_could_not_show_an_empty_pcr_12) {
  const auto sha256 = static_cast<std::uint16_t>(hash_alg::sha256);
  quoted = {{sha256, 13, bytes(32, 0)}};
  EXPECT_THAT(refusal(), HasSubstr("PCR 12 must be empty"));
  quoted = {{sha256, 12, bytes(32, 1)}};
  EXPECT_THAT(refusal(), HasSubstr("PCR 12 must be empty"));
  quoted = {{sha256, 12, bytes(32, 0)}};
  EXPECT_TRUE(judged());
}

// ---- Secure Boot

TEST_F(next_boot_test, a_host_without_secure_boot_cannot_announce) {
  run(recorded("eventlogs/ubuntu-2104-no-secure-boot.bin"));
  EXPECT_THAT(refusal(), HasSubstr("an unsigned kernel could boot"));
}

TEST_F(next_boot_test, needs_an_image_that_refuses_a_boot_without_secure_boot) {
  const auto exported = policy_of(7);
  const auto expect_refusal = [this](const char* why) {
    EXPECT_THAT(refusal(), HasSubstr("does not ensure that the next boot has Secure Boot")) << why;
  };
  const auto off_log = recorded("eventlogs/ubuntu-2104-no-secure-boot.bin");
  const auto off =
      must(image_from_log(must(eventlog::parse(off_log)), hash_alg::sha256, 1U << 7U, "off", "1"));
  policy_of(7) = off.pcrs.front();
  expect_refusal("the image has it off");
  policy_of(7) = exported;
  policy_of(7).form = pcr_form::set;
  EXPECT_TRUE(judged());
  std::ranges::copy(off.pcrs.front().events, std::back_inserter(policy_of(7).events));
  expect_refusal("the image accepts both");
  policy_of(7).form = pcr_form::ignored;
  expect_refusal("the image ignores PCR 7");
  image.secure_boot.emplace();
  EXPECT_TRUE(judged());
}

TEST_F(next_boot_test, needs_an_image_that_judges_the_programs) {
  policy_of(4).form = pcr_form::ignored;
  EXPECT_THAT(refusal(), HasSubstr("does not judge PCR 4"));
}

TEST_F(next_boot_test, trusts_a_log_only_if_it_leads_to_the_values_of_the_image) {
  const auto values =
      must(eventlog::replay(must(eventlog::parse(log)), std::array{hash_alg::sha256}));
  for (const std::uint32_t pcr : {4U, 7U, 8U}) {
    policy_of(pcr) = {pcr, pcr_form::exact, {bytes(32, 1)}, {}};
    EXPECT_THAT(refusal(), HasSubstr(pcr == 7 ? "does not ensure" : "does not lead to that value"));
    policy_of(pcr).values = {to_bytes(values.banks.front().value(pcr))};
    EXPECT_TRUE(judged()) << pcr;
  }
}

// ---- PCRs

TEST_F(next_boot_test, pcrs_of_the_firmware_cannot_be_announced) {
  for (const std::uint32_t pcr : {0U, 5U, 7U, 10U, 14U, 15U, 24U, 40U}) {
    const auto before = next;
    next.events.push_back({pcr, 0x80000008, bytes(32, 1), "new firmware"});
    EXPECT_THAT(refusal(), HasSubstr("PCR " + std::to_string(pcr) + " is the firmware's"));
    next = before;
  }
}

TEST_F(next_boot_test, leaves_out_announced_pcrs_that_the_image_ignores) {
  policy_of(9).form = pcr_form::ignored;
  const auto accepted = judged();
  ASSERT_TRUE(accepted);
  EXPECT_EQ(pcrs_of(*accepted) & 1U << 9U, 0U);
  for (auto& p : image.pcrs)
    p.form = pcr_form::ignored;
  EXPECT_THAT(refusal(), HasSubstr("judges nothing of what was announced"));
}

// ---- what is accepted of the host from now on

accepted_boot some(const std::string& id, const std::string& by = {}) {
  accepted_boot out;
  out.id = id;
  out.by = by;
  return out;
}

std::vector<std::string> ids(const host_boots& all) {
  std::vector<std::string> out;
  for (const auto& b : all.boots)
    out.push_back(b.id);
  return out;
}

const bytes ek(32, 5);

TEST(with_next_boot, what_was_announced_before_and_never_booted_goes) {
  const host_boots all{"h", ek, {some("runs"), some("approved", "eve"), some("never")}};
  EXPECT_THAT(ids(with_next_boot(all, ek, "runs", some("next"))),
              ElementsAre("approved", "runs", "next"));
  EXPECT_THAT(ids(with_next_boot(all, ek, "", some("next"))), ElementsAre("approved", "next"));
}

TEST(with_next_boot, the_boot_that_runs_is_no_oldest_one) {
  host_boots all{"h", ek, {some("runs")}};
  for (const auto* const id : {"a", "b", "c"})
    all.boots.push_back(some(id, "eve"));
  ASSERT_EQ(all.boots.size(), accepted_boots_max);
  EXPECT_THAT(ids(with_next_boot(all, ek, "runs", some("next"))),
              ElementsAre("b", "c", "runs", "next"));
}

TEST(with_next_boot, what_a_person_approved_stays_approved) {
  const host_boots all{"h", ek, {some("a", "eve"), some("b", "eve")}};
  const auto out = with_next_boot(all, ek, "", some("a"));
  EXPECT_THAT(ids(out), ElementsAre("b", "a"));
  EXPECT_EQ(out.boots.back().by, "eve");
}

TEST(with_next_boot, nothing_of_another_tpm_stays) {
  const host_boots all{"h", bytes(32, 6), {some("a", "eve"), some("runs")}};
  const auto out = with_next_boot(all, ek, "runs", some("a"));
  EXPECT_THAT(ids(out), ElementsAre("a"));
  EXPECT_EQ(out.boots.back().by, "");
  EXPECT_EQ(out.ek_spki_sha256, ek);
}

} // namespace
} // namespace custos::attestation
