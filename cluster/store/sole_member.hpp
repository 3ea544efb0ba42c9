#pragma once
// Lets the last node of a cluster go on alone.

#include "cluster/store/node_store.hpp"

namespace custos::cluster {

/// Makes a stopped node the only member of a cluster with a new id and the embedded log, in one
/// write. It keeps every entry of its log, because the others may have acknowledged them all. Fails
/// if the node has never received the configuration, or if its store is damaged.
result<void> make_sole_member(const std::filesystem::path& data_dir, const node_key_access& access);

} // namespace custos::cluster
