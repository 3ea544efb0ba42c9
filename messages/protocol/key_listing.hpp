#pragma once
// The register of keys, as the coordinator lists it. Times are RFC 3339 texts.

#include "messages/protocol/document.hpp"

namespace custos::protocol {

struct key_row_revocation {
  std::string at, by, reason;
};
BOOST_DESCRIBE_STRUCT(key_row_revocation, (), (at, by, reason))

/// One host's copy of one key. keyprovider/register/register_entry.hpp explains the members.
struct key_row {
  std::string id, host, kind, name, device, file, owner, owner_id, provider, primary_key;
  bool current = false;
  std::optional<std::string> made, made_by, last_opened, last_opened_by, opened_here;
  std::string last_seen;
  std::optional<key_row_revocation> revoked;
  std::optional<std::string> ciphertext, context, ciphertext_primary_key;
  std::optional<std::string> unusable; ///< The command line adds why no node can open this copy.
  std::optional<std::string> given_up; ///< The time since which the host no longer uses the key.
};
BOOST_DESCRIBE_STRUCT(key_row, (),
                      (id, host, kind, name, device, file, owner, owner_id, provider, primary_key,
                       current, made, made_by, last_opened, last_opened_by, opened_here, last_seen,
                       revoked, ciphertext, context, ciphertext_primary_key, unusable, given_up))

struct key_page {
  boost::json::array entries; ///< Each is a key_row, with its unknown members.
  std::int64_t total = 0;
  bool complete = false;
  std::vector<std::string> warnings;
  boost::json::object kinds; ///< The total for each kind.
  std::int64_t revoked = 0;
  std::optional<std::string> next;
};
BOOST_DESCRIBE_STRUCT(key_page, (), (entries, total, complete, warnings, kinds, revoked, next))

/// All copies of one key.
struct key_details {
  std::vector<key_row> entries;
  std::int64_t total = 0;
  bool complete = false;
  std::vector<std::string> warnings;
  std::string id;
  std::optional<key_row_revocation> revoked;
};
BOOST_DESCRIBE_STRUCT(key_details, (), (entries, total, complete, warnings, id, revoked))

} // namespace custos::protocol
