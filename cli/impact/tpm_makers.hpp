#pragma once
// Translates the name of a TPM's maker into the id that EK certificates have. Pure.

#include <string>
#include <vector>

namespace custos::cli {

/// Returns the ids that certificates of this maker may have, the most likely first. `name` is a
/// company ("Infineon") or what a TPM reports ("IFX"). The list is empty for any other text.
std::vector<std::string> ids_of_maker(const std::string& name);

} // namespace custos::cli
