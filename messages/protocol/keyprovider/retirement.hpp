#pragma once
// May an old primary key be retired? Judged by what every node of a cluster counted
// (use_table.hpp). Pure: time is passed in.

#include "messages/error.hpp"
#include "messages/protocol/keyprovider/use_table.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace custos::keyprovider {

/// What one node answered.
struct node_uses {
  std::string node;
  std::string problem; ///< why it could not be asked; empty if it answered
  std::string present; ///< the provider's primary key, as this node has it
  std::int64_t since = 0;
  bool complete = false;
  std::vector<primary_key_uses> keys;
  /// The number of entries in the register of keys, by primary key.
  std::map<std::string, std::int64_t> registered = {};
  bool has_embedded_keys = false; ///< See key_register/embedded_keys.hpp.
  bool is_register_full = false;
  /// A host for each primary key that has files to rewrap. Only the first node of a cluster has it.
  std::map<std::string, std::string> unmoved = {};
};

/// The document of one node (uses_document). errc::malformed.
result<node_uses> read_node_uses(std::string_view document);
/// The coordinator's: {"nodes": [one document, or {"node", "error"}, ...]}. errc::malformed.
result<std::vector<node_uses>> read_cluster_uses(std::string_view document);

/// Every key that any node needed or has registered keys under, and that is not the present one
/// anywhere; sorted.
std::vector<std::string> older_keys(std::span<const node_uses> nodes);

/// Returns the keys that the nodes know and that `typed` may mean: the one with that id, or else
/// those whose ids begin with its eight or more characters in either case.
std::vector<std::string> keys_meant_by(std::span<const node_uses> nodes, std::string_view typed);

/// For how long no host may have needed a key, days.
inline constexpr std::uint32_t idle_days_default = 30;
inline constexpr std::uint32_t idle_days_max = 3650;

struct retirement {
  bool may = false;
  std::int64_t last_used = 0; ///< at any node, unix seconds; 0: never since they count
  std::uint64_t decrypts = 0; ///< at all nodes since they count
  std::uint64_t rewraps = 0;
  std::int64_t registered = 0;      ///< The entries that the register of keys still has under it.
  std::vector<std::string> reasons; ///< against it, one a line; empty if it may
  bool has_embedded_keys = false;   ///< If set, only an administrator can decide.
  bool is_needed = false;           ///< If neither this nor `may` is set, the answer is unknown.
};
/// Yes only if every node answered, counted every use, has counted for `idle_s` seconds, and has
/// not needed the key within them; if the register has no key under it; and if the key is nowhere
/// the present one. The empty key stands for any that nobody needed.
retirement judge_retirement(std::span<const node_uses> nodes, std::string_view primary_key_id,
                            std::int64_t idle_s, std::int64_t now);

/// The check of an error that says "not yet".
inline constexpr std::string_view not_yet_check = "not-yet";
/// Why a key is not retired, with the counts; errc::revision_conflict.
error not_yet(std::string_view primary_key_id, const retirement& judged);

} // namespace custos::keyprovider
