#include "adapters/bootloader/coverage.hpp"

#include "adapters/eventlog/event_types.hpp"

#include <gtest/gtest.h>

namespace custos::bootloader::coverage_tests {

namespace {

namespace type = eventlog::event_type;

predicted_event program(const char* path) {
  return {4, type::efi_boot_services_application, {}, path};
}

std::string missing(const std::vector<predicted_event>& events) {
  return coverage_of(events).missing();
}

} // namespace

TEST(coverage, is_complete_with_grub_or_a_unified_kernel_image) {
  EXPECT_EQ(missing({program("\\EFI\\debian\\grubx64.efi"),
                     {8, type::ipl, {}, "kernel_cmdline: /vmlinuz ro"},
                     {9, type::ipl, {}, "/vmlinuz"}}),
            "");
  EXPECT_EQ(missing({program("\\EFI\\Linux\\debian.efi")}), "");
  EXPECT_EQ(missing({program("\\EFI\\BOOT\\BOOTX64.EFI"), {11, type::ipl, {}, ".linux"}}), "");
}

TEST(coverage, names_what_nothing_measures) {
  const std::vector<predicted_event> bios{{4, type::ipl, {}, "MBR"}};
  EXPECT_FALSE(coverage_of(bios).is_uefi);
  EXPECT_EQ(missing(bios), "the kernel, its arguments or the initrd");
  EXPECT_EQ(missing({program("shimx64.efi"), program("grubx64.efi"), program("")}),
            "the kernel's arguments or the initrd");
  EXPECT_EQ(missing({program("\\vmlinuz"), {12, type::ipl, {}, "ro"}}), "the initrd");
}

} // namespace custos::bootloader::coverage_tests
