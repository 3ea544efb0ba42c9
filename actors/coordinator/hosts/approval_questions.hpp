#pragma once
// Makes the question before an approval from what all nodes know of a host, and decides whether an
// operator may answer it.

#include "actors/coordinator/images/image_versions.hpp"
#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "messages/protocol/approval_question.hpp"

namespace custos::coordinator {

struct examined_approval {
  protocol::approval_question question;
  /// The node that judged the host last of those that keep its boot, or why there is none.
  result<member> node = make_error(errc::not_found, "no node has seen that host");
  bool is_node_current = false; ///< The node is of a release that reports its part of a question.
  std::vector<member> other_nodes = {}; ///< The other nodes that keep a waiting boot of the host.
};

/// Asks all nodes about a host. `query` is passed on to them, and may describe the image of a boot
/// that they have not judged. Fails if no node answers.
async<examined_approval> examine_approval(const cluster_nodes& nodes, std::string host,
                                          std::string query = {});

/// Returns the node with the newest verdict on the host. Fails if no node that answers knows it.
async<member> node_with_last_verdict(const cluster_nodes& nodes, std::string host);

/// What an operator may do with a question.
struct operator_scope {
  std::string obstacle = {}; ///< Why only an administrator may approve, if that is so.
  std::vector<std::string> images =
      {}; ///< Otherwise the approval must be for one of these objects.
};

/// Returns whether the question alone shows that the host stays in its image.
bool surely_keeps_image(const protocol::approval_question& question);

/// Judges a question for an operator. `enforced` are the images that grant keys, and matter only
/// unless surely_keeps_image(). Pure.
operator_scope scope_of_operator(const protocol::approval_question& question,
                                 const std::vector<image_version>& enforced);

/// Does the same, and reads the images if it needs them. Fails if no node lists them.
async<operator_scope> find_operator_scope(const cluster_nodes& nodes,
                                          const protocol::approval_question& question);

} // namespace custos::coordinator
