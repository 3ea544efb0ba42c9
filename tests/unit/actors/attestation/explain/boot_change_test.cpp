#include "actors/attestation/explain/boot_change.hpp"

#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/writer.hpp"
#include "messages/protocol/earlier/change_sentence.hpp"
#include "messages/protocol/host_documents.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"

#include <boost/json.hpp>
#include <chrono>
#include <gmock/gmock.h>
#include <random>

namespace custos::attestation {
namespace {

using crypto::hash_alg;
using test::all_pcrs;
using test::must;
using test::recorded;
using testing::HasSubstr;
using testing::Not;
namespace et = eventlog::event_type;

const std::string all_equal = "; firmware, Secure Boot and boot loader are equal";

std::string machine(const std::string& file) {
  return "machines/" + file + ".bin";
}

/// Of a boot, against an image of the other one.
std::string change(const bytes& before, const bytes& after) {
  const auto image = must(
      image_from_log(must(eventlog::parse(before)), hash_alg::sha256, default_pcrs, "good", "1"));
  const auto log = must(eventlog::parse(after));
  return change_in_words(events_of(image), events_of(log, hash_alg::sha256), pcrs_of(image));
}

std::string change(const std::string& before, const std::string& after) {
  return change(recorded(before), recorded(after));
}

/// Of two logs, which tell more than an image.
std::string change_of_logs(const bytes& before, const bytes& after) {
  const auto old = must(eventlog::parse(before));
  const auto now = must(eventlog::parse(after));
  return change_in_words(events_of(old, hash_alg::sha256), events_of(now, hash_alg::sha256), 0xFF);
}

// ---- machines of our own

TEST(boot_change, a_kernel_that_was_installed_is_one_phrase) {
  EXPECT_EQ(change(machine("debian-12-updates/6.1.0-59"),
                   machine("debian-12-updates/6.12.121-after-upgrade")),
            "kernel 6.1.0-59 -> 6.12.121+deb12, a different initrd" + all_equal);
}

TEST(boot_change, a_kernel_that_was_chosen_in_the_menu_is_one_phrase) {
  EXPECT_EQ(
      change(machine("debian-12-updates/6.1.0-59"), machine("debian-12-updates/6.1.0-58-by-menu")),
      "kernel 6.1.0-59 -> 6.1.0-58, a different initrd" + all_equal);
  EXPECT_EQ(change(machine("debian-12/boot"), machine("debian-12-other-kernel/boot")),
            "kernel 6.12.121+deb12 -> 6.1.0-59, a different initrd" + all_equal);
}

TEST(boot_change, a_command_line_is_told_by_its_words) {
  const auto with = machine("debian-12-command-line/boot");
  EXPECT_EQ(change(machine("debian-12/boot"), with), "command line: +init_on_free=0" + all_equal);
  EXPECT_EQ(change(with, machine("debian-12/boot")), "command line: -init_on_free=0" + all_equal);
}

TEST(boot_change, the_same_boot_has_no_change) {
  for (const auto* const file : {"debian-12/boot", "debian-13-uki/boot"}) {
    EXPECT_EQ(change(machine(file), machine(file)), "");
    EXPECT_EQ(change_of_logs(recorded(machine(file)), recorded(machine(file))), "");
  }
}

// ---- firmware of real machines

TEST(boot_change, of_other_machines_names_what_is_most_important) {
  EXPECT_EQ(
      change("eventlogs/ubuntu-2104-no-secure-boot.bin", "eventlogs/rhel8-uefi.bin").substr(0, 33),
      "Secure Boot on, boot loader (shim");
  EXPECT_THAT(change("eventlogs/rhel8-uefi.bin", "eventlogs/keylime/binary_bios_measurements.bin"),
              HasSubstr("firmware GCE Virtual Firmware v1 -> N40ET41W, "));
}

TEST(boot_change, signature_databases_are_told_by_entry_where_both_logs_have_them) {
  const auto one = recorded("eventlogs/ubuntu-2104-no-dbx.bin");
  const auto other = recorded("eventlogs/ubuntu-2104-no-secure-boot.bin");
  EXPECT_THAT(change(one, other), HasSubstr("+Debian Secure Boot Signer +183 hashes"))
      << "an image shows what was appended to its database";
  EXPECT_THAT(change_of_logs(one, other),
              HasSubstr("dbx: +Canonical Ltd. Secure Boot Signing +Virtual UEFI SubCA "
                        "+Debian Secure Boot Signer +183 hashes"));
  EXPECT_THAT(change_of_logs(recorded("eventlogs/rhel8-uefi.bin"),
                             recorded("eventlogs/keylime/binary_bios_measurements.bin")),
              HasSubstr("db: +ThinkPad Product CA 2012 +Lenovo UEFI CA 2014"));
}

TEST(boot_change, is_short_printable_and_as_long_as_the_store_takes) {
  const std::vector<std::string> logs{"rhel8-uefi",
                                      "ubuntu-2104-no-dbx",
                                      "glinux-alex",
                                      "keylime/binary_bios_measurements",
                                      "tpm2-tools/event-postcode",
                                      "keylime/binary_bios_measurements-secureboot"};
  for (const auto& a : logs)
    for (const auto& b : logs) {
      const auto text = change("eventlogs/" + a + ".bin", "eventlogs/" + b + ".bin");
      EXPECT_EQ(text.empty(), a == b);
      EXPECT_LE(text.size(), change_chars_max + 80) << text;
      for (const char c : text)
        EXPECT_TRUE(c >= 0x20 && c <= 0x7E) << text;
    }
}

// ---- by part

bytes digest_of(const std::string& text) {
  return to_bytes(byte_view(crypto::sha256(as_bytes(text))));
}

boot_event event(std::uint32_t pcr, std::uint32_t type, const std::string& text,
                 const std::string& content = {}) {
  return {pcr, type, digest_of(text + content), text};
}

/// Firmware, shim, GRUB and a kernel.
std::vector<boot_event> some_boot(const std::string& kernel = "1",
                                  const std::string& arguments = "ro quiet") {
  const auto path = "/vmlinuz-6.1.0-" + kernel + "-amd64";
  return {event(0, et::s_crtm_version, "1.07"),
          event(1, et::efi_variable_boot, "BootOrder"),
          event(4, et::efi_boot_services_application, "PciRoot(0x0)/\\EFI\\debian\\shimx64.efi"),
          event(4, et::efi_boot_services_application, "\\EFI\\debian\\grubx64.efi"),
          event(4, et::efi_boot_services_application, "image of 8 bytes", kernel),
          event(7, et::efi_variable_driver_config, "SecureBoot (8be4), 1 byte: 01"),
          event(8, et::ipl, "grub_cmd: set timeout=5"),
          event(8, et::ipl, "kernel_cmdline: " + path + " " + arguments),
          event(9, et::ipl, "(hd0,gpt2)/grub/grub.cfg"),
          event(9, et::ipl, path, kernel),
          event(9, et::ipl, "/initrd.img-6.1.0-" + kernel + "-amd64", kernel)};
}

std::string change(const std::vector<boot_event>& before, const std::vector<boot_event>& after) {
  return change_in_words(before, after, 1U << 0 | 1U << 1 | 1U << 4 | 1U << 7 | 1U << 8 | 1U << 9);
}

/// With another content of the event that has this text.
std::string change_at(std::size_t position, const std::string& text = {}) {
  auto after = some_boot();
  after.at(position).digest = digest_of("other");
  if (!text.empty())
    after.at(position).text = text;
  return change(some_boot(), after);
}

TEST(boot_change, has_a_phrase_for_each_part) {
  EXPECT_EQ(change(some_boot(), some_boot()), "");
  EXPECT_EQ(change(some_boot(), some_boot("2")),
            "kernel 6.1.0-1 -> 6.1.0-2, a different initrd" + all_equal);
  EXPECT_EQ(change_at(0, "1.08"), "firmware 1.07 -> 1.08; Secure Boot and boot loader are equal");
  EXPECT_EQ(change_at(1), "firmware settings" + all_equal);
  EXPECT_EQ(change_at(2), "boot loader (shim); firmware and Secure Boot are equal");
  EXPECT_EQ(change_at(3), "boot loader (GRUB); firmware and Secure Boot are equal");
  EXPECT_EQ(change_at(4), "kernel 6.1.0-1-amd64 rebuilt" + all_equal);
  EXPECT_EQ(change_at(5, "SecureBoot (8be4), 1 byte: 00"),
            "Secure Boot off; firmware and boot loader are equal");
  EXPECT_EQ(change_at(6, "grub_cmd: set timeout=0"), "boot loader's settings" + all_equal);
  EXPECT_EQ(change_at(8), "boot menu" + all_equal);
  EXPECT_EQ(change_at(10), "a different initrd" + all_equal);
  EXPECT_EQ(change(some_boot(), some_boot("1", "ro init_on_free=0")),
            "command line: +init_on_free=0 -quiet" + all_equal);
}

// The golden host's disk has another UUID than everybody else's.
TEST(boot_change, is_the_same_for_the_same_change_on_two_hosts) {
  const std::string uuid = "c0570500-0000-4000-8000-00000000000";
  const auto golden = some_boot("1", "root=UUID=" + uuid + "0 ro");
  const auto one = change(golden, some_boot("2", "root=UUID=" + uuid + "1 ro quiet"));
  EXPECT_EQ(one, change(golden, some_boot("2", "root=UUID=" + uuid + "2 ro quiet")));
  EXPECT_EQ(
      one, "kernel 6.1.0-1 -> 6.1.0-2, a different initrd, command line: +quiet its root=UUID=..." +
               all_equal);
}

TEST(boot_change, a_set_need_not_be_had_whole) {
  auto image = some_boot();
  for (auto& e : image)
    e.is_optional = e.pcr == 4;
  image.push_back(event(4, et::efi_boot_services_application, "\\other\\grubx64.efi"));
  image.back().is_optional = true;
  EXPECT_EQ(change(image, some_boot("2")),
            "kernel 6.1.0-1 -> 6.1.0-2, a different initrd; firmware and Secure Boot are equal");
}

TEST(boot_change, shows_all_arguments_that_linux_takes_and_counts_the_rest) {
  std::string long_line;
  for (int i = 0; i < 30; ++i)
    long_line += " word" + std::to_string(i) + std::string(60, 'x');
  const auto whole = change(some_boot(), some_boot("2", long_line + " z=0..."));
  EXPECT_THAT(whole, HasSubstr(" +z=0..."));
  EXPECT_EQ(whole.find(" more"), std::string::npos) << whole;
  EXPECT_THAT(change(some_boot(), some_boot("1", long_line + " " + std::string(1000, 'y'))),
              HasSubstr(" more words"));
}

// ---- who boots something else, and writes the log that tells of it

TEST(boot_change, a_program_before_the_boot_loader_is_no_kernel) {
  auto after = some_boot();
  after.insert(after.begin() + 2, event(4, et::efi_boot_services_application, "\\vmlinuz-6.1.0-1"));
  EXPECT_THAT(change(some_boot(), after), HasSubstr("boot loader"));
  EXPECT_THAT(change(some_boot(), after), Not(HasSubstr("boot loader are equal")));
}

TEST(boot_change, a_program_beside_the_kernel_is_told) {
  auto after = some_boot();
  after.insert(after.begin() + 4,
               event(4, et::efi_boot_services_application, "image of 9 bytes", "rootkit"));
  EXPECT_EQ(change(some_boot(), after), "another program beside the kernel" + all_equal);
}

TEST(boot_change, a_second_command_line_hides_no_first_one) {
  auto after = some_boot("2", "init=/bin/sh");
  after.push_back(event(8, et::ipl, "kernel_cmdline: /vmlinuz-6.1.0-2-amd64 ro quiet"));
  EXPECT_THAT(change(some_boot(), after), HasSubstr("2 command lines"));
}

TEST(boot_change, commands_count_only_as_they_were_measured) {
  constexpr std::array<hash_alg, 1> banks{hash_alg::sha256};
  eventlog::writer log(banks);
  log.add_measured(8, et::ipl, as_bytes("kernel_cmdline: /vmlinuz ro"), as_bytes("/vmlinuz ro"));
  log.add_measured(8, et::ipl, as_bytes("kernel_cmdline: /vmlinuz ro"), as_bytes("/vmlinuz evil"));
  const auto events = events_of(must(eventlog::parse(log.log())), hash_alg::sha256);
  ASSERT_EQ(events.size(), 2U);
  EXPECT_EQ(events[0].text, "kernel_cmdline: /vmlinuz ro");
  EXPECT_EQ(events[1].text, "");
}

TEST(boot_change, of_as_many_events_as_a_log_may_have) {
  std::vector<boot_event> before;
  std::vector<boot_event> after;
  for (std::size_t i = 0; i < eventlog::limits{}.events_max; ++i) {
    const auto text = "grub_cmd: set a=" + std::to_string(i);
    before.push_back(event(8, et::ipl, text));
    after.push_back(event(8, et::ipl, text, "other"));
  }
  const auto began = std::chrono::steady_clock::now();
  EXPECT_EQ(change_in_words(before, after, 1U << 8), "boot loader's commands");
  // It takes a tenth of a second without an optimiser; each with each would take minutes.
  EXPECT_LT(std::chrono::steady_clock::now() - began, std::chrono::seconds(20));
}

// ---- the facts beside the sentence

constexpr std::uint32_t compared_pcrs = 0x7FFF;

std::string json_of_facts(const boot_change& facts) {
  return boost::json::serialize(protocol::encode(facts));
}

/// Earlier releases must still find each part in the sentence, and raise no false alarm.
void expect_reader_to_agree(const described_change& made) {
  const auto read = protocol::read_change_sentence(made.sentence);
  const auto kinds_in = [](const boot_change& change) {
    std::set<std::string> out;
    for (const auto& changed : change.parts)
      out.insert(changed.part);
    return out;
  };
  EXPECT_EQ(kinds_in(read), kinds_in(made.facts)) << made.sentence;
  EXPECT_TRUE(read.unusual.empty() || !made.facts.unusual.empty()) << made.sentence;
}

/// Returns an event for each part that some_boot() lacks, and for each other phrase about PCR 7.
std::vector<boot_event> further_events() {
  return {event(0, et::post_code, "code"),
          event(1, et::cpu_microcode, "microcode"),
          event(2, et::efi_boot_services_driver, "card"),
          event(4, et::efi_boot_services_application, "image of 9 bytes"),
          event(5, et::efi_gpt_event, "table"),
          event(6, et::ipl, "vendor"),
          event(7, et::efi_variable_driver_config, "PK (8be4), 9 bytes: signatures 1"),
          event(7, et::efi_variable_driver_config, "dbx (d719), 9 bytes: signatures 2"),
          event(7, et::efi_variable_driver_config, "AuditMode (8be4), 1 byte: 00"),
          event(7, et::efi_variable_authority, "db (d719), 9 bytes"),
          event(7, et::efi_variable_authority, "SbatLevel (605d), 9 bytes"),
          event(7, et::efi_variable_authority, "MokListTrusted (605d), 1 byte: 01"),
          event(7, et::separator, "separator"),
          event(8, et::ipl, "kernel_cmdline: /vmlinuz ro"),
          event(9, et::ipl, "(hd0,gpt2)/grub/x86_64-efi/normal.mod"),
          event(11, et::ipl, ".linux"),
          event(12, et::ipl, "debug"),
          event(14, et::ipl, "MokList")};
}

std::vector<boot_event> random_boot(std::mt19937& random) {
  const std::vector<std::string> arguments{"ro quiet",
                                           "ro",
                                           "quiet ro",
                                           "ro quiet a=\xff b",
                                           "ro root=c0570500-0000-4000-8000-000000000001",
                                           "ro root=c0570500-0000-4000-8000-000000000002",
                                           "ro " + std::string(2500, 'x'),
                                           "ro " + std::string(3000, 'y')};
  const auto one_in = [&random](unsigned n) { return random() % n == 0; };
  const auto* const kernel = one_in(3) ? "2" : "1";
  auto out = some_boot(kernel, arguments.at(one_in(2) ? 0 : random() % arguments.size()));
  if (one_in(8))
    out.front() = event(0, et::s_crtm_version, "1.08");
  const bool has_all = one_in(2);
  for (const auto& e : further_events())
    if (has_all ? !one_in(20) : one_in(20))
      out.push_back(e);
  for (auto& e : out)
    if (one_in(20))
      e.digest = digest_of(e.text + "changed");
  return out;
}

TEST(boot_change, has_facts_that_the_reader_of_sentences_agrees_with) {
  std::set<std::string> seen;
  for (unsigned seed = 0; seed < 1000 && !HasFailure(); ++seed) {
    std::mt19937 random(seed);
    const auto before = random_boot(random);
    const auto after = random_boot(random);
    const auto half = random() & compared_pcrs;
    const auto some = half & random();
    const auto made = describe_change(
        before, after, seed % 4 == 0 ? compared_pcrs : static_cast<std::uint32_t>(some));
    expect_reader_to_agree(made);
    for (const auto& changed : made.facts.parts)
      seen.insert(changed.part);
  }
  for (auto part = 0; part < static_cast<int>(boot_part::unlogged); ++part)
    EXPECT_THAT(seen, testing::Contains(std::string(to_string(static_cast<boot_part>(part)))));
}

TEST(boot_change, names_versions_and_arguments_in_its_facts) {
  const auto made = describe_change(some_boot(), some_boot("2", "ro a=0 b"), 1U << 4 | 3U << 8);
  EXPECT_EQ(json_of_facts(made.facts),
            R"({"parts":[{"part":"kernel","before":"6.1.0-1","after":"6.1.0-2"},{"part":"initrd"},)"
            R"({"part":"command-line","before":"quiet","after":"a=0 b","unusual":true}],)"
            R"("unusual":"other kernel arguments",)"
            R"("unchanged":["firmware","secure-boot","boot-loader"]})");
}

TEST(boot_change, is_not_unusual_for_a_name_that_imitates_a_phrase) {
  auto after = some_boot();
  after.front() = event(0, et::s_crtm_version, "option ROMs 2");
  const auto made = describe_change(some_boot(), after, 1);
  EXPECT_EQ(made.facts.unusual, "");
  EXPECT_EQ(protocol::read_change_sentence(made.sentence).unusual, "other code on a card");
}

TEST(boot_change, is_unusual_if_a_database_gains_any_signer) {
  const auto one = recorded("eventlogs/rhel8-uefi.bin");
  const auto other = recorded("eventlogs/keylime/binary_bios_measurements.bin");
  const auto old = must(eventlog::parse(one));
  const auto now = must(eventlog::parse(other));
  const auto made =
      describe_change(events_of(old, hash_alg::sha256), events_of(now, hash_alg::sha256), 1U << 7);
  const auto db = std::ranges::find(made.facts.parts, "db", &changed_part::name);
  ASSERT_NE(db, made.facts.parts.end()) << made.sentence;
  EXPECT_THAT(db->added, testing::Contains("Lenovo UEFI CA 2014"));
  EXPECT_TRUE(db->unusual);
}

TEST(boot_change, has_few_facts_however_many_changes_a_log_shows) {
  auto after = some_boot();
  for (int i = 0; i < 500; ++i)
    after.push_back(event(12, et::ipl, "a" + std::to_string(i)));
  const auto made = describe_change(some_boot(), after, 1U << 12);
  EXPECT_THAT(made.sentence, HasSubstr(" more"));
  EXPECT_EQ(made.facts.parts.size(), 32U);
  expect_reader_to_agree(made);
}

} // namespace
} // namespace custos::attestation
