#pragma once
// Shared helpers of the `custos software` commands.

#include "cli/session.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/software/documents.hpp"

namespace custos::cli {

/// A package and one of its versions. An empty version stands for all of them.
struct package_choice {
  std::string package, version;
  [[nodiscard]] std::string text() const {
    return version.empty() ? package : package + " " + version;
  }
};

/// Returns all hosts, or only the named one, and warns of nodes that gave no answer.
result<protocol::software_page> read_software_hosts(session& s, const std::string& host,
                                                    const package_choice& asked = {});
result<std::vector<protocol::listed_package>> read_packages(session& s,
                                                            const package_choice& asked);
/// Returns the stored documents of a kind, by name.
result<boost::json::object> read_software_objects(session& s, object_kind kind);
/// Writes an object, or removes it if the document is null.
result<void> change_software_object(session& s, object_kind kind, const std::string& name,
                                    const boost::json::value& document);
/// Returns the same after a change, which must not look as if it had failed. Warns and returns
/// nullopt if the catalogue cannot be read.
std::optional<std::vector<protocol::listed_package>> try_packages(session& s,
                                                                  const package_choice& asked);
/// Prints which hosts have run the package.
result<void> show_who_has_run(session& s, const package_choice& asked);

/// Requires consent before the first of several deletions if together they take keys from a host.
result<void> confirm_deletions(session& s, object_kind kind, const std::vector<std::string>& names);

/// Warns that there is nothing to delete, and names the command that lists what there is.
result<void> report_absence(const session& s, const std::string& finding, const char* list);

void add_software_reports(command_set& commands, CLI::App* group);
void add_catalogue_commands(command_set& commands, CLI::App* group);
void add_exception_commands(command_set& commands, CLI::App* group);

} // namespace custos::cli
