#pragma once
// Names the settings of a hypervisor that a virtual machine needs in order to attest. Pure.

#include <string>
#include <string_view>

namespace custos::runtime {

struct missing_features {
  bool uefi = false;
  bool tpm = false;
  bool secure_boot = false;
};

/// Returns what to change for a machine of this model, as machine_model() names it. The text is
/// empty if nothing is missing, or the model is not a known virtual machine.
std::string hypervisor_advice(std::string_view model, const missing_features& missing);

} // namespace custos::runtime
