#pragma once
// The clusters and members of the coordinator's inventory, as they are added and listed.

#include "messages/protocol/document.hpp"

namespace custos::protocol {

struct inventory_cluster {
  std::string id;
  std::string type; ///< "trust-authority" or "trusted"
};
BOOST_DESCRIBE_STRUCT(inventory_cluster, (), (id, type))

struct inventory_member {
  std::string id, url;
  std::string certificate; ///< PEM. The list of members leaves it out.
};
BOOST_DESCRIBE_STRUCT(inventory_member, (), (id, url, certificate))

} // namespace custos::protocol
