#pragma once
// The messages of etcd's v3 API that Custos uses, and their Protocol Buffers encoding. The field
// numbers are those of etcd's rpc.proto and kv.proto.

#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <variant>
#include <vector>

namespace custos::etcd {

/// Reads the keys from `first` up to but not including `end`, or only `first` if `end` is empty.
struct get_range {
  std::string first;
  std::string end = {};
  std::int64_t limit = 0; ///< 0 means no limit.
};
struct put_value {
  std::string key;
  byte_view value;
  std::int64_t lease = 0;
};
struct erase_range {
  std::string first;
  std::string end;
};
using operation = std::variant<get_range, put_value, erase_range>;

/// Holds if the key has this value. An empty value means that the key does not exist.
struct condition {
  std::string key;
  byte_view value;
};

struct transaction {
  std::optional<condition> only_if;
  std::vector<operation> then;
  std::vector<operation> otherwise = {};
};

struct key_value {
  std::string key;
  bytes value;
  std::int64_t created = 0; ///< This is the revision at which the key was created.
};
struct range_reply {
  std::vector<key_value> found;
  bool has_more = false;
};
struct transaction_reply {
  bool succeeded = false;
  std::vector<range_reply> ranges; ///< There is one for each get_range that ran.
};

struct lease_reply {
  std::int64_t id = 0;
  std::int64_t life_s = 0; ///< This is 0 or less if the lease has expired.
};

std::string encode(const transaction& request);
/// Returns a request whose only field is a number: LeaseGrant, LeaseKeepAlive or LeaseRevoke.
std::string encode_lease_request(std::int64_t number);
std::string encode_watch(const get_range& keys);

/// These fail with errc::malformed.
result<transaction_reply> decode_transaction_reply(byte_view message);
result<lease_reply> decode_lease_reply(byte_view message);

} // namespace custos::etcd
