#pragma once
// Where a node keeps its copy of the register of keys.

#include <string_view>

namespace custos::cluster {

/// The store is this folder in the data directory. It also has the records of hosts.
inline constexpr const char* records_folder_name = "hosts";
inline constexpr std::string_view register_store_prefix = "key-register/";

} // namespace custos::cluster
