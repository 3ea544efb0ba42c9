#pragma once
// Sends packages to one node, through the agent (messages/protocol/software/upload.hpp).

#include "actors/host/client/agent_client.hpp"
#include "messages/protocol/software/upload.hpp"

#include <filesystem>

namespace custos::runtime {

/// An index as the node needs it.
struct loaded_index {
  std::string packages, digest;
  std::string release; ///< base64url
};

/// Returns whether the node has refused a package for good, so that another try is of no use.
bool is_package_refusal(const error& e);

class package_sender {
public:
  explicit package_sender(host::agent_address agent) : agent_(std::move(agent)) {}

  /// Returns those of the packages that the site lacks.
  result<protocol::package_question> missing(const protocol::package_question& asked);
  /// Returns when the site has the package with this digest. Fails if the node refuses it, cannot
  /// be reached, or makes no progress for five minutes.
  result<void> send(const std::filesystem::path& file, const std::string& digest,
                    const loaded_index& index);

private:
  result<boost::json::object> call(const char* name, boost::json::object body);
  result<void> send_to_node(const std::filesystem::path& file, const std::string& digest,
                            const loaded_index& index);

  host::agent_address agent_;
  std::string node_; ///< The node that has answered last.
};

} // namespace custos::runtime
