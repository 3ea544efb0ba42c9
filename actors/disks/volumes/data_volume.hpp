#pragma once
// Data volumes are opened in the running system, by the plug-in for libcryptsetup. Their headers
// are written by the code for root volumes. Thread rule: one thread, blocking.

#include "actors/disks/root/bound_volume.hpp"

namespace custos::volumes {

/// Returns the folders that make the commands in root/commands.hpp work on data volumes.
root::folders data_folders();

/// Binds a volume, and tests it through the installed plug-in. With `from_clevis`, Clevis supplies
/// the passphrase, and its key slots are removed after that test.
result<int> bind(const host::agent_address& agent, const root::bind_options& o);

/// Writes the key for a token to standard output, if the header is the one that was bound. Standard
/// input must have the JSON metadata with which the caller is going to open the volume.
result<int> unlock(const host::agent_address& agent, const std::string& device, int token);

} // namespace custos::volumes
