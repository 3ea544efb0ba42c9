#pragma once
// Stores the uses of accepted keys in the replicated list.

#include "actors/gateway/node_ports.hpp"
#include "messages/protocol/config_batch.hpp"

#include <mutex>

namespace custos::gateway {

/// Returns the write that replaces `before`, which may be null, and fails if that has changed.
template <class Object>
protocol::config_write key_list_write(const node_ports& ports, const Object* before,
                                      const Object& after) {
  constexpr auto kind =
      std::same_as<Object, key_policy> ? object_kind::key_policy : object_kind::accepted_key;
  return {kind, after.name, ports.key_list_document(after),
          protocol::digest_of_document(before != nullptr ? ports.key_list_document(*before) : "")};
}

/// Commits such writes, all or none.
async<> commit_key_list(const node_ports& ports, protocol::config_writes writes);

/// Applies the uses to the list, and records each key that an open list has collected. Fails if the
/// cluster takes no change.
async<> store_key_uses(const node_ports& ports, std::vector<accepted_key> uses);

/// Notes the keys that call this node. Thread-safe.
class key_use_notes {
public:
  /// Stores the use in the background if it is new. The certificate must have passed the check of
  /// its key. `ports` must outlive the work.
  void note(const node_ports& ports, const crypto::certificate& peer);

private:
  std::mutex mutex_;
  std::map<std::string, std::int64_t> attempts_; ///< The time of the last one, by entry.
};

} // namespace custos::gateway
