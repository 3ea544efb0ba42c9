#pragma once
// The keys of a host's files and volumes, as the host reports them. A restore takes the register
// back in time, so only the hosts can show which keys the site has lost or would refuse.

#include "messages/protocol/document.hpp"

#include <compare>

namespace custos::protocol {

/// The properties of a ciphertext that the gate checks. Most keys of a host have the same ones.
struct held_key {
  std::string provider, primary_key;
  std::string owner = {};   ///< As in register_entry::owner_id.
  std::string context = {}; ///< base64url. Only the key of a virtual machine has it.
  bool is_root = false;
  bool is_local = false; ///< A node needs the primary key itself to open it.
  friend auto operator<=>(const held_key&, const held_key&) = default;
};
BOOST_DESCRIBE_STRUCT(held_key, (), (provider, primary_key, owner, context, is_root, is_local))
inline bool keeps_empty(const held_key& key, const void* member) {
  return member == &key.provider || member == &key.primary_key;
}

struct host_holding {
  std::string host;
  std::vector<held_key> keys;
};
BOOST_DESCRIBE_STRUCT(host_holding, (), (host, keys))

/// The request of POST /keys/v1/admin/held-keys.
struct host_holdings {
  std::vector<host_holding> hosts;
};
BOOST_DESCRIBE_STRUCT(host_holdings, (), (hosts))

/// The hosts of a cluster that hold keys under one primary key.
struct key_holders {
  held_key key;
  std::int64_t count = 0;
  std::vector<std::string> hosts = {}; ///< The first of them.
};
BOOST_DESCRIBE_STRUCT(key_holders, (), (key, count, hosts))

} // namespace custos::protocol
