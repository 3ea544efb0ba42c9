#pragma once
// The file in a node's data directory with the proofs of its era and of those that it has seen.

#include "cluster/secrets/cluster_keys.hpp"
#include "messages/protocol/era/era.hpp"

#include <filesystem>

namespace custos::cluster {

inline constexpr std::string_view era_file_prefix = "era-";

/// The name has the cluster's id, so the file counts only once the store has that id too.
std::filesystem::path era_file(const std::filesystem::path& data_dir,
                               const std::string& cluster_id);

/// Signs and stores the era of a node that is about to get these keys.
result<void> begin_era(const std::filesystem::path& data_dir, const cluster_keys& keys,
                       const protocol::era_facts& facts);

} // namespace custos::cluster
