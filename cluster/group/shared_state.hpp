#pragma once
// The state machine of a group of coordinators: a key-value store that only the holder of the
// latest claim can change. docs/decisions/0047 explains it.
//
//   state/KEY     a shared value
//   state-head    the struct `state_head`

#include "adapters/rocksdb/kv_store.hpp"
#include "cluster/raft/types.hpp"

namespace custos::cluster::group {

inline constexpr std::string_view state_prefix = "state/";

struct state_head {
  raft::log_index applied = 1;
  raft::log_index claim = 0;   ///< This is the index of the latest claim, or 0 after its release.
  raft::replica_id holder = 0; ///< This member made the claim.
  std::uint64_t nonce = 0;     ///< The holder chose this number, and recognises its claim by it.
  std::uint64_t batches = 0;   ///< So many batches of this claim have been applied.
  bool must_wait = false;      ///< An earlier holder may still have been active at the claim.
};

bytes claim_command(raft::replica_id holder, std::uint64_t nonce);
bytes release_command(raft::log_index claim);
/// The batch takes effect only under this claim, and only after batch `number` - 1.
bytes batch_command(raft::log_index claim, std::uint64_t number, const rocksdb::write_batch& batch);

/// Updates `head` and adds the command's changes to `out`. Fails with errc::malformed or
/// errc::unsupported if the command cannot be read.
result<void> apply_command(state_head& head, raft::log_index index, byte_view command,
                           rocksdb::write_batch& out);

/// Adds the change to `to`, with `prefix` in front of its key.
void add_prefixed(rocksdb::write_batch& to, std::string_view prefix,
                  const rocksdb::write_batch::change& change);

void add_head(rocksdb::write_batch& batch, const state_head& head);
/// Returns a head with `applied` 0 if the store has no state yet.
result<state_head> load_head(const rocksdb::kv_store& store);

/// Returns the whole state, for a snapshot.
result<bytes> make_image(const rocksdb::kv_store& store, const state_head& head);
/// Adds the changes that replace the whole state with the image.
result<void> add_image(rocksdb::write_batch& batch, byte_view image);

} // namespace custos::cluster::group
