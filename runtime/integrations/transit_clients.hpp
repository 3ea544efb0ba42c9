#pragma once
// The folder with one record for each program that may call the transit API.

#include "actors/integrations/transit/client_record.hpp"

#include <filesystem>
#include <set>

namespace custos::integrations {

/// Reads a program's record. Fails with errc::not_found if there is none.
result<client_record> read_client(const std::filesystem::path& folder, std::string_view name);
/// Returns the names of all programs. Fails if the folder exists and cannot be read.
result<std::set<std::string>> client_names(const std::filesystem::path& folder);

struct new_client {
  std::string name;
  std::string provider;   ///< If it is empty, a replaced program keeps its provider.
  std::string host_group; ///< If it is empty, a replaced program keeps its group.
  std::string token_file; ///< If it is empty, the token goes to standard output.
  bool replace = false;
  std::vector<std::string> also_open; ///< If it is empty, the program keeps all its sources.
  bool yes = false;
};
/// Writes a new token and then the program's record. Fails if the program or the token's file
/// exists, unless `replace` is set. Replacing a token needs consent.
result<void> add_client(const std::filesystem::path& folder, const new_client& wanted);
/// Deletes a program's record. That needs consent, unless there is none.
result<void> remove_client(const std::filesystem::path& folder, const std::string& name, bool yes);
/// Prints one line for each program. Fails afterwards if a record could not be read.
result<void> list_clients(const std::filesystem::path& folder);

} // namespace custos::integrations
