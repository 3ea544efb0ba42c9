#pragma once
// Entries in the inventory's store that only a restored site needs.

namespace custos::coordinator {

inline constexpr const char* latest_rekey_key = "rekey";        ///< The number of the latest rekey.
inline constexpr const char* former_names_key = "former-names"; ///< The names of lost servers.

} // namespace custos::coordinator
