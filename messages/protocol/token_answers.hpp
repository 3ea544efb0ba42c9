#pragma once
// The answers of the routes that issue and list join tokens and login tokens.

#include "messages/protocol/document.hpp"

namespace custos::protocol {

/// A token that the coordinator has just issued.
struct issued_token {
  std::string token, id;
  std::string expires; ///< An RFC 3339 time.
  std::vector<std::string> warnings = {};
};
BOOST_DESCRIBE_STRUCT(issued_token, (), (token, id, expires, warnings))
inline bool keeps_empty(const issued_token& issued, const void* member) {
  return member != &issued.warnings;
}

struct listed_node_token {
  std::string id;
  std::int64_t expires = 0; ///< unix seconds
};
BOOST_DESCRIBE_STRUCT(listed_node_token, (), (id, expires))

/// A node's answer to GET /cluster/v1/tokens.
struct node_token_list {
  std::vector<listed_node_token> tokens;
};
BOOST_DESCRIBE_STRUCT(node_token_list, (), (tokens))

} // namespace custos::protocol
