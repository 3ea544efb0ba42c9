#pragma once
// Keeps the versions of an image in step when an undo, a backup or a file writes only some of them.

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

/// Adds the withdrawals of an image's stored versions to the document of a version that is not
/// stored, and warns of that. A list of withdrawals that the document has itself stays as it is.
/// Fails if the images cannot be read.
async<> add_omitted_withdrawals(const cluster_nodes& nodes, std::string object,
                                boost::json::object& document);

} // namespace custos::coordinator
