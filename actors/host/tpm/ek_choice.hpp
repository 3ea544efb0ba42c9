#pragma once
// Remembers which endorsement key the agent has proved to others, so that it goes on using that
// one.

#include "adapters/tpm/host_tpm.hpp"

#include <filesystem>

namespace custos::host {

/// Returns the file with the choice, which lies beside that of the attestation key.
inline std::filesystem::path ek_choice_file(const std::filesystem::path& ak_file) {
  return ak_file.parent_path() / "ek-choice";
}

/// Returns the stored choice, or `automatic` if there is none or it is another TPM's.
result<tpm::ek_kind> remembered_ek(tpm::host_tpm& device, const std::filesystem::path& file);

/// Stores the key that the device uses now, and returns it.
result<tpm::ek_kind> remember_ek(tpm::host_tpm& device, const std::filesystem::path& file);

} // namespace custos::host
