#pragma once
// The node and the coordinator on this machine, as the packages install them.

#include "cli/session.hpp"
#include "cluster/secrets/node_key.hpp"
#include "runtime/program/demo_machine.hpp"

#include <filesystem>
#include <string>

namespace custos::cli {

inline const std::filesystem::path node_data_folder = runtime::machine_path("/var/lib/custos-node");
inline const std::filesystem::path coordinator_data_folder =
    runtime::machine_path("/var/lib/custos-coordinator");

/// The settings with which a service can use the TPM.
inline constexpr const char* tpm_unit_settings =
    "PrivateDevices=no\nDeviceAllow=/dev/tpmrm0 rw\nSupplementaryGroups=tss\n";

/// The options that `custos init` and `custos join` share.
struct server_arguments {
  std::string address;
  std::string node_key; ///< This is empty unless the option was given.

  void add_to(CLI::App* command);
  /// Returns the given address, or else this machine's fully qualified name.
  [[nodiscard]] std::string own_address() const;
  /// Returns the address and port at which the other nodes reach this one.
  [[nodiscard]] std::string link_address() const;
  /// Returns whether the TPM protects the keys of the node and the coordinator.
  [[nodiscard]] bool uses_tpm() const;
  /// Fails if a new node needs a TPM that this machine lacks, or if the option contradicts the node
  /// that exists.
  [[nodiscard]] result<void> check_node_key() const;
};

bool is_root_on_server();

/// Fails unless the caller is root and the package custos-`program` is installed.
result<void> check_installed(const std::string& program);

/// Fails unless this machine can resolve the address.
result<void> check_address(const std::string& address);

/// Makes the user and its group the owners of the folder and of everything in it.
result<void> give_to_user(const std::filesystem::path& folder, const std::string& user);
/// Gives the files that root has written in a data directory to the service that owns the
/// directory.
result<void> keep_service_owner(const std::filesystem::path& folder);

/// Gives the data folder to the node's user, and starts the node now and at every boot.
result<void> enable_node();

/// Returns how the new node protects its key. If that is the TPM, it lets the unit open the device.
result<cluster::node_key_request> prepare_node_key(const server_arguments& a);

/// Lets the packaged service open the TPM, if root is creating its node with a key in the TPM.
result<void> allow_tpm_for_node(const std::filesystem::path& data_dir,
                                const cluster::node_key_choice& choice);

/// Fails if the packaged node would need the TPM for this choice, and its unit does not let it.
result<void> check_node_may_open_tpm(const std::filesystem::path& data_dir,
                                     const cluster::node_key_choice& choice);

/// Returns the lines that extend_unit() has written for a unit, which may be none.
std::string unit_extension(const std::string& unit);
/// Adds lines to the [Service] section of a unit, in a drop-in file that upgrades leave alone.
result<void> extend_unit(const std::string& unit, const std::string& settings);

} // namespace custos::cli
