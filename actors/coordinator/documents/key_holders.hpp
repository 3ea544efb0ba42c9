#pragma once
// Changes the `key-holders` documents of two TPMs when one hands its keys to the other. Each change
// can be repeated. An empty object stands for a TPM that has no document. Pure.

#include "messages/error.hpp"
#include "messages/key_owner.hpp"

#include <boost/json/fwd.hpp>
#include <string>
#include <vector>

namespace custos::coordinator {

struct given_keys {
  std::vector<std::string> owners; ///< The giver's own generations, and everything it received.
  std::uint16_t last_generation = 0;
};

/// Returns the keys that the TPM `giver.id` can open. They include `giver.generation` even if the
/// document does not know it, as after a restore. Fails if the TPM has no generation left.
result<given_keys> keys_held_by(const key_owner& giver, const boost::json::object& document);

/// Lets the receiver open the keys. Fails if it would have more than received_owners_max owners.
result<void> receive_keys(boost::json::object& receiver, const given_keys& keys);

/// Starts the giver's next generation, so that its future keys stay its own. With `move`, the giver
/// also loses the keys that it gave.
void finish_giving(boost::json::object& giver, const given_keys& keys, bool move);

/// Returns the owners in the receiver's document that came from this giver.
given_keys keys_received_from(const owner_id& giver_id, const boost::json::object& giver,
                              const boost::json::object& receiver);

/// Removes the keys from those that the receiver can open.
void drop_keys(boost::json::object& receiver, const given_keys& keys);

} // namespace custos::coordinator
