#include "actors/attestation/explain/change_digest.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/measured_boot.hpp"
#include "adapters/eventlog/writer.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "tests/unit/actors/attestation/image_from_log.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"

#include <gtest/gtest.h>

namespace custos::attestation {
namespace {

constexpr auto digest_bank = crypto::hash_alg::sha256;

/// The SHA-256 events of a recorded boot, which a test edits.
class edited_boot {
public:
  explicit edited_boot(const std::string& file) {
    const auto log = test::recorded(file);
    const auto parsed = test::must(eventlog::parse(log));
    for (const auto& e : parsed.events)
      if (e.type != eventlog::event_type::no_action)
        events.push_back(
            {e.pcr, e.type, std::string(as_text(e.data)), to_bytes(parsed.digest(e, digest_bank))});
  }

  /// Gives other content to the files in `pcr` whose label contains `label`.
  edited_boot& with_file(std::uint32_t pcr, const std::string& label, const std::string& content) {
    int found = 0;
    for (auto& e : events)
      if (e.pcr == pcr && e.data.find(label) != std::string::npos) {
        e.digest = digest_of(content);
        ++found;
      }
    EXPECT_GT(found, 0) << label;
    return *this;
  }
  /// Replaces a text in all commands of GRUB, and measures them again.
  edited_boot& with_text(const std::string& from, const std::string& to) {
    int found = 0;
    for (auto& e : events) {
      if (e.pcr != 8 || e.data.find(from) == std::string::npos)
        continue;
      for (auto at = e.data.find(from); at != std::string::npos;
           at = e.data.find(from, at + to.size()))
        e.data.replace(at, from.size(), to);
      e.digest = digest_of(e.data.c_str() + e.data.find(": ") + 2);
      ++found;
    }
    EXPECT_GT(found, 0) << from;
    return *this;
  }
  /// Gives the host a disk of its own: UUID, partition table, GRUB's configuration and initrd.
  edited_boot& on_disk(char digit) {
    for (auto& e : events)
      if (e.type == eventlog::event_type::efi_gpt_event) {
        e.data.back() = digit;
        e.digest = digest_of(e.data);
      }
    return with_text("c0570500", std::string(8, digit))
        .with_file(9, "grub.cfg", std::string("configuration ") + digit)
        .with_file(9, "initrd", std::string("initrd ") + digit);
  }

  [[nodiscard]] bytes log() const {
    eventlog::writer out(std::array{digest_bank});
    for (const auto& e : events)
      out.add(e.pcr, e.type, as_bytes(e.data), std::array{e.digest});
    return out.log();
  }

  struct entry {
    std::uint32_t pcr;
    std::uint32_t type;
    std::string data;
    bytes digest;
  };
  std::vector<entry> events;

private:
  static bytes digest_of(const std::string& content) {
    return to_bytes(byte_view(crypto::sha256(as_bytes(content))));
  }
};

class change_digest_test : public testing::Test {
protected:
  change_digest_test() { take_image(edited_boot("machines/debian-12-updates/6.1.0-59.bin")); }

  void take_image(const edited_boot& golden) {
    const auto log = golden.log();
    image = test::must(
        image_from_log(test::must(eventlog::parse(log)), digest_bank, default_pcrs, "rack", "1"));
  }
  static edited_boot updated() {
    return edited_boot("machines/debian-12-updates/6.12.121-after-upgrade.bin");
  }
  /// Returns the digest for a host that booted `real` and sends the log of `claimed`.
  [[nodiscard]] std::string digest(const edited_boot& real, const edited_boot& claimed) const {
    const auto real_log = real.log();
    const auto tpm = test::must(measured_boot::read(real_log, {}, {}));
    std::array<quoted_bank, 1> banks{{{digest_bank, 0xFFFF, {}}}};
    for (const auto pcr : pcrs_in(banks.front().mask))
      banks.front().values.at(pcr) = tpm.replayed().find(digest_bank)->value(pcr);
    const auto claimed_log = claimed.log();
    const auto sent = test::must(measured_boot::read(claimed_log, {}, {}));
    const boot_evidence boot{banks, sent.log(), sent.replayed()};
    return change_digest(image, to_accept(image, boot).value(), boot, banks.front());
  }
  [[nodiscard]] std::string digest(const edited_boot& boot) const { return digest(boot, boot); }

  base_image image;
};

TEST_F(change_digest_test, is_the_same_for_one_update_on_different_disks) {
  EXPECT_EQ(digest(updated().on_disk('1')), digest(updated().on_disk('2')));
  EXPECT_EQ(digest(updated().on_disk('1')),
            digest(updated().on_disk('2').with_text("Advanced options", "Older kernels")));
}

TEST_F(change_digest_test, differs_for_every_measurement_of_firmware_and_programs) {
  const auto expected = digest(updated());
  const auto count = updated().events.size();
  int changed = 0;
  for (std::size_t i = 0; i < count; ++i) {
    auto other = updated();
    auto& e = other.events[i];
    if (e.pcr == 8 || e.pcr == 9 || e.type == eventlog::event_type::separator)
      continue;
    e.digest.back() ^= 1;
    EXPECT_NE(digest(other), expected) << "event " << i << " in PCR " << e.pcr;
    ++changed;
  }
  EXPECT_GT(changed, 20);
}

TEST_F(change_digest_test, differs_for_other_arguments_and_another_kernel_file) {
  const auto expected = digest(updated());
  EXPECT_NE(digest(updated().with_text(" quiet", " quiet\tinit=/bin/sh")), expected);
  EXPECT_NE(digest(updated().with_file(9, "vmlinuz", "another kernel")), expected);
}

TEST_F(change_digest_test, a_false_label_does_not_hide_the_kernel_file) {
  auto other = updated();
  const auto is_file = [](const char* label) {
    return [label](const edited_boot::entry& e) {
      return e.pcr == 9 && e.data.find(label) != std::string::npos;
    };
  };
  std::iter_swap(std::ranges::find_if(other.events, is_file("vmlinuz")),
                 std::ranges::find_if(other.events, is_file("initrd")));
  EXPECT_NE(digest(other), digest(updated()));
}

TEST_F(change_digest_test, includes_what_the_other_host_shares_with_the_image) {
  EXPECT_NE(digest(updated().with_text("c0570500", "11111111")), digest(updated()));
  const auto with_argument = [] {
    return edited_boot("machines/debian-12-updates/6.1.0-59.bin")
        .with_text(" quiet", " debug")
        .with_file(9, "/boot/grub/grub.cfg", "with debug");
  };
  EXPECT_NE(digest(with_argument().with_file(9, "initrd", "another")), digest(with_argument()));
}

TEST_F(change_digest_test, includes_the_configuration_if_commands_are_not_judged) {
  std::erase_if(image.pcrs, [](const pcr_policy& p) { return p.pcr == 8; });
  EXPECT_NE(digest(updated().with_file(9, "/boot/grub/grub.cfg", "other")), digest(updated()));
  EXPECT_EQ(digest(updated().with_file(9, "initrd", "other")), digest(updated()));
}

TEST_F(change_digest_test, includes_every_file_without_secure_boot) {
  const edited_boot golden("eventlogs/ubuntu-2104-no-secure-boot.bin");
  take_image(golden);
  const auto with_kernel = [&golden](const std::string& content) {
    auto out = golden;
    out.with_file(9, "vmlinuz", content);
    for (auto& e : out.events)
      if (e.pcr == 9 && e.data.find("vmlinuz") != std::string::npos)
        e.data = "/boot/initrd.img";
    return out;
  };
  EXPECT_NE(digest(with_kernel("one")), digest(with_kernel("another")));
}

TEST_F(change_digest_test, does_not_trust_a_log_that_the_quote_contradicts) {
  *std::ranges::find(image.pcrs, 8U, &pcr_policy::pcr) = {8, pcr_form::exact, {bytes(32, 1)}, {}};
  EXPECT_NE(digest(updated().with_text(" quiet", " init=/bin/sh"), updated()), digest(updated()));
}

TEST(change_text, splits_only_what_was_joined) {
  const std::string digest(change_digest_digits, 'a');
  const auto joined = join_change({"kernel 1 -> 2", digest});
  EXPECT_EQ(split_change(joined).description, "kernel 1 -> 2");
  EXPECT_EQ(split_change(joined).digest, digest);
  for (const auto& text : {std::string(), joined + " ", join_change({"kernel", digest.substr(1)}),
                           join_change({"kernel", std::string(change_digest_digits, 'x')})}) {
    EXPECT_EQ(split_change(text).description, text);
    EXPECT_EQ(split_change(text).digest, "");
  }
}

} // namespace
} // namespace custos::attestation
