#pragma once
// Marks the phases of a boot in the TPM (docs/decisions/0040).

#include "messages/error.hpp"

#include <string>

namespace custos::host {

/// Extends the PCR of the phases with a word, in every active bank.
result<void> extend_phase(const std::string& tcti, std::string_view word);

/// Extends that PCR if nothing has in this boot, so that no program can pose as the initramfs.
result<void> close_unmarked_phase(const std::string& tcti);

} // namespace custos::host
