#pragma once
// Empty files that record which names have had a key, because the register can lose an entry.

#include "messages/error.hpp"

#include <filesystem>

namespace custos::runtime {

/// Returns the folder in which this host keeps its named keys.
std::string own_keys_folder();

/// Returns whether the name of this ciphertext file has been marked.
bool is_name_taken(const std::filesystem::path& ciphertext);

/// Marks the name of a ciphertext file. It does nothing outside the folder of named keys, or if
/// this user cannot write there.
result<void> mark_name_taken(const std::filesystem::path& ciphertext);

/// Marks the names of all files in that folder. Those from an earlier release or from a copy have
/// no mark yet.
result<void> mark_all_names_taken();

} // namespace custos::runtime
