#pragma once
// A host's view of its own entries in the register of keys.

#include <boost/describe/class.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace custos::keyprovider {

inline constexpr const char* own_keys_path = "/keys/v1/own-keys";
inline constexpr std::size_t own_keys_max = 16;

/// Selects the entries with this file or this context. An empty member selects none.
struct own_key_query {
  std::string file;
  std::string context = {}; ///< base64url
  std::string group = {};   ///< The answer states whether the host is in this host group.
  /// If this is set, the answer states whether the host has had a key with `context` from this
  /// provider, and with `owner`. That is as in register_entry::owner_id, or "host" for any host.
  std::string provider = {};
  std::string owner = {};
};
BOOST_DESCRIBE_STRUCT(own_key_query, (), (file, context, group, provider, owner))

/// This has no context, because a user may keep that secret from the host's disk.
struct own_key {
  std::string id;
  std::string provider;
  std::string ciphertext; ///< base64url
  bool opens = false; ///< The rules give this key to the host, or a root disk's to its initramfs.
  bool is_given = false;        ///< The entry is that of a host whose keys this one was given.
  bool needs_initramfs = false; ///< The key is not for the running system.
};
BOOST_DESCRIBE_STRUCT(own_key, (), (id, provider, ciphertext, opens, is_given, needs_initramfs))

struct own_keys {
  std::vector<own_key> keys; ///< The one that was seen last comes first.
  bool in_group = false;
  std::optional<bool> has_had_source = {}; ///< Earlier releases do not answer this.
};
BOOST_DESCRIBE_STRUCT(own_keys, (), (keys, in_group, has_had_source))

} // namespace custos::keyprovider
