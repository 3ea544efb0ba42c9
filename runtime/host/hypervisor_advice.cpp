#include "runtime/host/hypervisor_advice.hpp"

#include "adapters/text/strings.hpp"

#include <array>
#include <vector>

namespace custos::runtime {

namespace {

struct hypervisor_settings {
  std::string_view model, name, uefi, tpm, secure_boot;
};

/// A guest cannot distinguish the programs that share a model, so it names the settings of each.
constexpr auto known_hypervisors = std::to_array<hypervisor_settings>({
    {"QEMU", "Proxmox VE", "set BIOS to OVMF (UEFI) instead of SeaBIOS",
     "add a TPM State of version 2.0", "add an EFI Disk with pre-enrolled keys"},
    {"QEMU", "libvirt", "use <os firmware='efi'>",
     "add a <tpm> with the backend 'emulator' of version 2.0",
     "turn on the firmware features secure-boot and enrolled-keys"},
    {"Microsoft Corporation Virtual Machine", "Hyper-V", "use a machine of generation 2",
     "enable the Trusted Platform Module under Security",
     "enable Secure Boot with the template Microsoft UEFI Certificate Authority"},
    {"Microsoft Corporation Virtual Machine", "Azure", "use an image of generation 2",
     "choose the security type Trusted launch with vTPM", "enable secure boot"},
    {"VMware", "vSphere", "set the firmware to EFI", "add a Trusted Platform Module",
     "enable Secure Boot in the boot options"},
    {"innotek", "VirtualBox", "enable EFI", "set TPM to v2.0", "enable Secure Boot"},
});

} // namespace

std::string hypervisor_advice(std::string_view model, const missing_features& missing) {
  std::vector<std::string> sentences;
  for (const auto& one : known_hypervisors) {
    std::vector<std::string_view> steps;
    for (const auto& [is_needed, step] : {std::pair{missing.uefi, one.uefi},
                                          {missing.tpm, one.tpm},
                                          {missing.secure_boot, one.secure_boot}})
      if (is_needed)
        steps.push_back(step);
    if (model.starts_with(one.model) && !steps.empty())
      sentences.push_back("in " + std::string(one.name) + ", " + text::joined(steps, "; ") + ".");
  }
  for (std::size_t i = 1; i < sentences.size(); ++i)
    sentences[i].front() = 'I';
  if (missing.uefi && !sentences.empty())
    sentences.emplace_back("Install a boot loader for UEFI first, or the system will not start.");
  return text::joined(sentences, " ");
}

} // namespace custos::runtime
