#pragma once
// Keeps the versions of an image in step when an undo or a backup writes only some of them.

#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "messages/protocol/config_batch.hpp"

namespace custos::coordinator {

struct image_writes {
  protocol::config_writes writes;
  std::vector<std::string> warnings = {};
};

/// Returns the writes, in which each version that comes back has the withdrawals of the image's
/// other versions. A warning names the versions that keep firmware or parts which the writes take
/// from another one. Fails if the images cannot be read.
async<image_writes> align_with_other_versions(const cluster_nodes& nodes,
                                              protocol::config_writes writes);

} // namespace custos::coordinator
