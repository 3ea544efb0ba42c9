#include "adapters/bootloader/boot_entries.hpp"
#include "adapters/bootloader/prediction.hpp"
#include "adapters/bootloader/unified_kernel.hpp"
#include "tests/unit/adapters/bootloader/written_log.hpp"
#include "tests/unit/test_data.hpp"

#include <fstream>
#include <gtest/gtest.h>

namespace custos::bootloader::systemd_boot_tests {
namespace {

using namespace test;
namespace et = eventlog::event_type;
namespace fs = std::filesystem;

constexpr std::string_view settings = "timeout 0\nsecure-boot-enroll force\n";
constexpr std::string_view release = "NAME=Debian\nVERSION=\"13 (trixie)\"\nID=debian\n";
constexpr std::string_view command_line =
    "root=UUID=c0570500-0000-4000-8000-000000000003 rw console=ttyS0";
constexpr std::string_view recorded_kernel = "6.12.122+deb13-cloud-amd64";

std::string magic(const std::string& program) {
  return "#### LoaderInfo: " + program + "-1~deb13u1 ####";
}

bytes sha256(std::string_view text) {
  return to_bytes(byte_view(crypto::sha256(as_bytes(text))));
}

std::string signed_file(const std::vector<small_section>& sections, std::uint8_t signature) {
  return std::string(as_text(signed_program(unsigned_program(sections), {bytes(8, signature)})));
}

/// As ukify makes it: the stub's sections first.
std::string image_of(std::string_view uname, const std::vector<small_section>& more = {}) {
  const auto stub = magic("systemd-stub 257.13");
  std::vector<small_section> sections{
      {".text", "stub"},          {".sbat", "sbat,1"}, {".sdmagic", stub},   {".osrel", release},
      {".cmdline", command_line}, {".uname", uname},   {".initrd", "initrd"}};
  sections.insert(sections.end(), more.begin(), more.end());
  sections.push_back({".linux", uname});
  return signed_file(sections, 2);
}

bytes tag(std::uint32_t id, std::string_view text) {
  bytes out(8, 0);
  put(out, 0, id, 4);
  put(out, 4, text.size(), 4);
  const auto octets = as_bytes(text);
  out.insert(out.end(), octets.begin(), octets.end());
  return out;
}

bytes wide(std::string_view text) {
  bytes out;
  for (const char c : std::string(text) + '\0')
    out.insert(out.end(), {static_cast<std::uint8_t>(c), 0});
  return out;
}

/// The log of a boot as predicted.
event_log systemd_log_of(const predicted_boot& boot, std::string_view loader_settings = settings) {
  event_log out;
  out.add(5, et::event_tag, tag(0xF5BC582A, "loader.conf"), sha256(loader_settings));
  std::uint32_t kernel_tag = 0x8F3B22ED;
  for (const auto& e : boot.events)
    if (e.type == et::efi_boot_services_application)
      out.add(e.pcr, e.type, image_event(e.text), e.digest);
    else if (e.type == et::event_tag)
      out.add(e.pcr, e.type, tag(kernel_tag--, "of Linux"), e.digest);
    else
      out.add(e.pcr, e.type, e.pcr == 11 ? wide(e.text) : bytes(4, 0), e.digest);
  return out;
}

class systemd_boots : public testing::Test {
protected:
  systemd_boots() {
    write("EFI/BOOT/BOOTX64.EFI", signed_file({{".sdmagic", magic("systemd-boot 257.13")}}, 1));
    write("loader/loader.conf", settings);
    write_image(recorded_kernel);
  }
  systemd_boots(const systemd_boots&) = delete;
  systemd_boots& operator=(const systemd_boots&) = delete;
  ~systemd_boots() override {
    std::error_code ignored;
    fs::remove_all(folder_, ignored);
  }

  void write(const std::string& name, std::string_view content) const {
    const auto path = folder_ / "esp" / name;
    fs::create_directories(path.parent_path());
    std::ofstream(path, std::ios::binary) << content;
  }
  void write_image(std::string_view version) const {
    write("EFI/Linux/" + std::string(version) + ".efi", image_of(version));
  }
  [[nodiscard]] result<predicted_boot> predict(const bytes& log) const {
    return predict_boot(log, {folder_ / "boot", folder_ / "esp", folder_ / "variables"});
  }
  [[nodiscard]] predicted_boot next(const bytes& log) const {
    auto out = predict(log);
    EXPECT_TRUE(out) << out.failure().message;
    return out ? *std::move(out) : predicted_boot();
  }
  [[nodiscard]] std::string refusal(const bytes& log) const {
    const auto out = predict(log);
    EXPECT_FALSE(out);
    if (out)
      return {};
    EXPECT_EQ(out.failure().code, errc::unsupported) << out.failure().message;
    return out.failure().message;
  }

  fs::path folder_ =
      fs::temp_directory_path() / ("custos-systemd-boot-" + crypto::hex(crypto::random_bytes(8)));
  bytes recorded_ = custos::test::read_data("attestation/machines/debian-13-uki/boot.bin");
};

// The recorded machine had the same command line, but another kernel, initrd and boot loader.
TEST_F(systemd_boots, have_the_events_of_a_recorded_one) {
  const auto boot = next(recorded_);
  const auto log = eventlog::parse(recorded_).value();
  for (const std::uint32_t pcr : {4U, 8U, 9U, 11U}) {
    std::vector<std::pair<std::uint32_t, bytes>> logged;
    for (const auto& e : log.events)
      if (eventlog::is_judged(e, pcr))
        logged.emplace_back(e.type, to_bytes(log.digest(e, crypto::hash_alg::sha256)));
    std::vector<std::pair<std::uint32_t, bytes>> predicted;
    for (const auto& e : boot.events)
      if (e.pcr == pcr)
        predicted.emplace_back(e.type, e.digest);
    ASSERT_EQ(predicted.size(), logged.size()) << pcr;
    for (std::size_t i = 0; i < logged.size(); ++i) {
      EXPECT_EQ(predicted[i].first, logged[i].first) << pcr << " " << i;
      // PCR 4: the firmware's events. PCR 9: the command line. PCR 11: names, the command line and
      // the kernel's version.
      const bool is_same = pcr == 4 ? i < 2 : pcr == 9 ? i == 0 : i % 2 == 0 || i == 5 || i == 9;
      EXPECT_EQ(predicted[i].second == logged[i].second, is_same) << pcr << " " << i;
    }
  }
  EXPECT_EQ(boot.signatures, (std::vector<bytes>{bytes(8, 1), bytes(8, 2)}));
}

TEST_F(systemd_boots, without_changes_are_that_boot) {
  const auto present = next(recorded_);
  const auto again = next(systemd_log_of(present).octets());
  ASSERT_EQ(again.events.size(), present.events.size());
  for (std::size_t i = 0; i < present.events.size(); ++i)
    EXPECT_EQ(again.events[i].digest, present.events[i].digest) << present.events[i].text;
  EXPECT_TRUE(again.signatures.empty());
}

TEST_F(systemd_boots, start_the_newest_image) {
  const auto log = systemd_log_of(next(recorded_)).octets();
  write_image("6.12.99+deb13-cloud-amd64");
  EXPECT_TRUE(next(log).signatures.empty());
  write_image("6.13.1+deb13-cloud-amd64");
  const auto boot = next(log);
  EXPECT_EQ(boot.signatures, std::vector<bytes>{bytes(8, 2)});
  EXPECT_EQ(boot.events.at(3).text, "\\EFI\\Linux\\6.13.1+deb13-cloud-amd64.efi");
}

TEST_F(systemd_boots, start_the_image_that_their_settings_name) {
  constexpr std::string_view chosen = "# default 7*\ndefault  \"6.12.*AMD64.efi\"\n";
  const auto present = next(recorded_);
  const auto log = systemd_log_of(present, chosen).octets();
  write("loader/loader.conf", chosen);
  write_image("6.13.1+deb13-cloud-amd64");
  EXPECT_TRUE(next(log).signatures.empty());
  for (const std::string pattern : {"@saved", "6.1?*", "7*"}) {
    const auto unknown = "default " + pattern + "\n";
    write("loader/loader.conf", unknown);
    EXPECT_NE(refusal(systemd_log_of(present, unknown).octets()).find(pattern), std::string::npos);
  }
}

TEST_F(systemd_boots, name_what_else_decides_or_is_measured) {
  const auto log = systemd_log_of(next(recorded_)).octets();
  const auto variable = "LoaderEntryOneShot-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f";
  for (const std::string& file :
       {std::string("../variables/") + variable, std::string("loader/entries/a.conf"),
        std::string("../boot/EFI/Linux/a.efi"), std::string("loader/addons/a.addon.efi"),
        std::string("EFI/Linux/b+3-1.efi"),
        "EFI/Linux/" + std::string(recorded_kernel) + ".efi.extra.d/a.cred"}) {
    write(file, image_of("6.1"));
    const auto part = file.substr(0, file.rfind('/')).substr(file.starts_with("..") ? 3 : 0);
    EXPECT_NE(refusal(log).find(part), std::string::npos) << file;
    fs::remove_all(folder_ / "esp" / file);
  }
  EXPECT_TRUE(predict(log));
  write("loader/loader.conf", "timeout 1\n");
  EXPECT_NE(refusal(log).find("loader.conf has changed"), std::string::npos);
}

TEST_F(systemd_boots, name_sections_that_are_not_known) {
  const auto log = systemd_log_of(next(recorded_)).octets();
  for (const std::string_view section : {".profile", ".dtbauto", ".osrel"}) {
    write("EFI/Linux/7.efi", image_of("7", {{section, "ID=a"}}));
    EXPECT_NE(refusal(log).find(section), std::string::npos) << section;
  }
  write("EFI/Linux/7.efi", signed_file({{".osrel", release}, {".linux", "7"}}, 1));
  EXPECT_NE(refusal(log).find("7.efi: expected systemd-stub 257"), std::string::npos);
  fs::remove(folder_ / "esp/EFI/Linux/7.efi");
  write("EFI/BOOT/BOOTX64.EFI", signed_file({{".sdmagic", magic("systemd-boot 2571")}}, 1));
  EXPECT_NE(refusal(log).find("BOOTX64.EFI: expected systemd-boot 257"), std::string::npos);
}

TEST_F(systemd_boots, with_more_measurements_are_not_known) {
  const auto present = next(recorded_);
  for (const std::uint32_t pcr : {4U, 8U, 9U, 12U, 13U}) {
    auto log = systemd_log_of(present);
    log.text(pcr, "more", "more");
    EXPECT_NE(refusal(log.octets()).find("PCR " + std::to_string(pcr)), std::string::npos);
  }
}

// Whatever the reason: what is computed here is not what this machine measures.
TEST_F(systemd_boots, that_measured_an_image_in_another_way_are_not_known) {
  auto present = next(recorded_);
  present.events.back().digest = bytes(32, 1);
  EXPECT_NE(refusal(systemd_log_of(present).octets()).find("did not measure"), std::string::npos);
}

TEST(unified_kernels, hand_over_their_initrd_with_files_of_the_stub) {
  const auto file = image_of("6.12", {{".ucode", "ucode"}});
  const auto image = unified_kernel::read(as_bytes(file));
  ASSERT_TRUE(image) << image.failure().message;
  const std::string zeros(8, '0');
  const auto folder = "070701000000010000416d" + zeros + zeros + "00000001" + zeros + zeros +
                      zeros + zeros + zeros + zeros + "00000007" + zeros + ".extra" +
                      std::string(4, '\0');
  const auto entry = "0707010000000200008124" + zeros + zeros + "00000001" + zeros + "0000002c" +
                     zeros + zeros + zeros + zeros + "00000012" + zeros + ".extra/os-release" +
                     std::string(1, '\0') + std::string(release);
  const auto end = "070701" + zeros + zeros + zeros + zeros + "00000001" + zeros + zeros + zeros +
                   zeros + zeros + zeros + "0000000B" + zeros + "TRAILER!!!" + std::string(4, '\0');
  EXPECT_EQ(image->initrd_digest(),
            sha256(std::string("ucode\0\0\0initrd\0\0", 16) + folder + entry + end));
}

// The order of UAPI.10, "Examples".
TEST(versions_of_entries, have_the_order_of_their_specification) {
  const std::vector<std::string_view> order{"122.1",   "123~rc1-1", "123",     "123-a",
                                            "123-a.1", "123-1",     "123-1.1", "123^post1",
                                            "123.a-1", "123.1-1",   "123a-1",  "124-1"};
  for (std::size_t a = 0; a < order.size(); ++a)
    for (std::size_t b = 0; b < order.size(); ++b) {
      const int found = compare_versions(order[a], order[b]);
      EXPECT_EQ(found < 0, a < b) << order[a] << " " << order[b];
      EXPECT_EQ(found > 0, a > b) << order[a] << " " << order[b];
    }
  EXPECT_EQ(compare_versions("00123_a", "123a"), 0);
}

} // namespace
} // namespace custos::bootloader::systemd_boot_tests
