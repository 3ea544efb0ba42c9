#pragma once
// The primary keys that a host's files and volumes need, as the host reports them. A restore takes
// the register back in time, so only the hosts can show what the site has lost.

#include "messages/protocol/document.hpp"

#include <compare>

namespace custos::protocol {

struct held_key {
  std::string provider, primary_key;
  friend auto operator<=>(const held_key&, const held_key&) = default;
};
BOOST_DESCRIBE_STRUCT(held_key, (), (provider, primary_key))

/// The hosts of a cluster that hold one such key.
struct key_holders {
  held_key key;
  std::int64_t count = 0;
  std::vector<std::string> hosts = {}; ///< The first of them.
};
BOOST_DESCRIBE_STRUCT(key_holders, (), (key, count, hosts))

} // namespace custos::protocol
