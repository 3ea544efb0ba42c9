#pragma once
// Finds and replaces the wrapping key of a dataset. ZFS has only one, so a change has these steps:
// store the new ciphertext beside the old one, print the new key, change the key, test it, and only
// then drop the others. A stored key is dropped only after another one has opened the dataset.

#include "actors/disks/datasets/dataset_list.hpp"
#include "messages/protocol/dataset_binding.hpp"

namespace custos::datasets {

using protocol::dataset_key;
using protocol::dataset_keys;

/// Returns the keys in the dataset's property, which are none if it has no property.
result<dataset_keys> stored_keys(const std::string& name);
/// Replaces the property in one step. Without keys it is removed.
result<void> store_keys(const std::string& name, const dataset_keys& keys);

/// Returns whether the passphrase has the form of those that Custos makes.
bool looks_like_recovery_key(const crypto::secret_bytes& passphrase);

/// Returns whether the key's context names this dataset, and not one that it was copied from.
bool is_key_of(const known_dataset& known, const dataset_key& key);

/// Returns the form in which the host's list has a key.
std::string fingerprint_of_key(const crypto::secret_bytes& passphrase);

/// Asks the agent for the passphrase. The register lists it under `name`, unless that is empty.
/// With `keep`, the agent may use or make a copy in the TPM.
result<crypto::secret_bytes> ask_passphrase(const host::agent_address& agent,
                                            const std::string& name, const dataset_key& key,
                                            bool keep);

struct working_key {
  dataset_key stored;
  crypto::secret_bytes passphrase;
};

/// Returns the one of `keys` that ZFS accepts. Unless `known` is null, it must also be in the
/// host's list. If there is none, the agent's error comes before that of ZFS.
result<working_key> find_working_key(const host::agent_address& agent, const std::string& name,
                                     const dataset_keys& keys, const known_dataset* known,
                                     bool keep = false);

/// Lets the register know that the keys of this dataset are no longer used. The others belong to a
/// dataset of which this one is a copy.
void give_up_keys(const host::agent_address& agent, const root::folders& in,
                  const known_dataset& known, const dataset_keys& keys);

/// Makes `working` the only key in the host's list and in the property. The caller holds the lock.
result<void> keep_only(const host::agent_address& agent, const root::folders& in,
                       known_dataset& known, const dataset_keys& keys, const working_key& working);

/// Gives the dataset a new key from `known.provider`, and prints it unless `known` has a recipient.
/// `keys` are the stored ones. The current key must be loaded, and the caller holds the lock.
result<void> replace_key(const host::agent_address& agent, const root::folders& in,
                         known_dataset known, dataset_keys keys);

} // namespace custos::datasets
