#include "adapters/bootloader/proxmox_esp.hpp"

#include "tests/unit/test_data.hpp"

#include <gtest/gtest.h>

namespace custos::bootloader {
namespace {

TEST(proxmox_esp, is_the_listed_file_system_from_which_grub_has_read_its_menu) {
  const auto log = custos::test::read_data("attestation/machines/debian-12/boot.bin");
  const std::string with_menu = "c0570500-0000-4000-8000-000000000003";
  EXPECT_EQ(booted_proxmox_esp(log, "AAAA-0001\n" + with_menu + "\n"), with_menu);
  EXPECT_EQ(booted_proxmox_esp(log, "C057-0500\n"), std::nullopt)
      << "this ESP has only GRUB itself";
  EXPECT_EQ(booted_proxmox_esp({}, with_menu), std::nullopt);
}

} // namespace
} // namespace custos::bootloader
