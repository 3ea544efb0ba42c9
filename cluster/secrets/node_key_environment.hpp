#pragma once
// What the environment of a process says about the node key, and what people are told of it.

#include "cluster/secrets/node_key.hpp"

#include <string>
#include <string_view>

namespace custos::cluster {

inline constexpr std::string_view key_file_warning =
    "the node key is a file beside the store: who has this disk, or a copy of the data directory, "
    "has every secret of the cluster. Keep it in a TPM, a systemd credential or a passphrase: "
    "custos cluster rotate-node-key";

/// This empty file in a node's data directory shows that `--node-key file` was given.
inline constexpr std::string_view key_file_choice_name = "node-key-file-chosen";

/// With the credentials that systemd gave to this process (systemd.exec(5)).
node_key_access node_key_access_of(const std::string& tcti, const std::string& passphrase_file);

} // namespace custos::cluster
