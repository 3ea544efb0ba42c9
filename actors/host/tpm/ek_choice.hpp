#pragma once
// Remembers which endorsement key the agent has proved to others, so that it goes on using that
// one.

#include "adapters/tpm/host_tpm.hpp"

#include <filesystem>

namespace custos::host {

/// Returns the stored choice, or `automatic` if there is none or it is another TPM's.
result<tpm::ek_kind> remembered_ek(tpm::host_tpm& device, const std::filesystem::path& file);

/// Stores the key that the device uses now, and returns it.
result<tpm::ek_kind> remember_ek(tpm::host_tpm& device, const std::filesystem::path& file);

} // namespace custos::host
