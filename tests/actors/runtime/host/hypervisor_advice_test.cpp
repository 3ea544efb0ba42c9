#include "runtime/host/hypervisor_advice.hpp"

#include <gmock/gmock.h>

namespace custos::runtime {
namespace {

using testing::HasSubstr;

TEST(hypervisor_advice, names_only_the_missing_settings_of_this_hypervisor) {
  const auto* const qemu = "QEMU Standard PC (i440FX + PIIX, 1996)";
  EXPECT_THAT(
      hypervisor_advice(qemu, {.uefi = true}),
      testing::AllOf(HasSubstr("in Proxmox VE, set BIOS to OVMF (UEFI) instead of SeaBIOS."),
                     HasSubstr("In libvirt"), testing::Not(HasSubstr("TPM"))));
  EXPECT_THAT(hypervisor_advice("Microsoft Corporation Virtual Machine", {.tpm = true}),
              HasSubstr("Trusted launch"));
  EXPECT_EQ(hypervisor_advice(qemu, {}), "");
  EXPECT_EQ(hypervisor_advice("Dell Inc. PowerEdge R640", {true, true, true}), "");
}

} // namespace
} // namespace custos::runtime
