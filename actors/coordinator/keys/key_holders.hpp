#pragma once
// Changes the `key-holders` documents of two TPMs when one hands its keys to the other. Each change
// can be repeated. A default key_holder stands for a TPM that has no document. Pure.
//
// An entry of `received` is "OWNER from TPM" or "OWNER moved-from TPM". Nodes read only the owner.
// A move also notes the two hand-overs before it, as "+ TPM" or "- TPM" after the owner, so that
// they can be undone in turn. The rest records which hand-over added the entry, so that it can be
// reversed.

#include "messages/config.hpp"
#include "messages/error.hpp"
#include "messages/key_owner.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace custos::coordinator {

struct key_giver {
  owner_id tpm{};
  /// If an administrator named an owner, this is its generation. It is given in any case.
  std::optional<std::uint16_t> generation = {};
  /// The generation of its newest registered key. After a restore, the configuration may be behind
  /// that.
  std::uint16_t newest_registered = 0;
  bool is_site_restored = false;         ///< The register may then lack its newest keys too.
  std::set<std::uint16_t> reported = {}; ///< The generations that its agent claims to have.
  std::size_t registered_keys = 0;       ///< The keys in the register that a move takes from it.
  bool are_all_keys_known = false;       ///< The members above show its newest generation.
};

enum class handover_kind : std::uint8_t {
  copy,    ///< The giver keeps the keys.
  move,    ///< The giver loses them.
  new_tpm, ///< The giver loses them, and the receiver takes its place in earlier hand-overs.
};

using received_entries = std::set<std::string>;

struct given_keys {
  received_entries entries;
  std::uint16_t last_generation = 0;
};

/// Returns the entries for all keys that the giver can open. Fails if there are too many.
result<given_keys> keys_to_give(const key_giver& giver, const key_holder& holder,
                                handover_kind kind);

/// Returns whether an earlier hand-over has had this effect, and the giver has made no key since.
bool is_handed_over(const key_giver& giver, const key_holder& holder, const key_holder& receiver,
                    handover_kind kind);

/// Adds the entries to a document. Fails if it would have more than received_owners_max.
result<void> receive_keys(key_holder& receiver, const received_entries& entries);

/// Starts the giver's next generation, so that its future keys stay its own. Unless `kind` is copy,
/// the giver also loses the keys that it gave.
void finish_giving(key_holder& giver, const given_keys& keys, handover_kind kind);

/// Returns the entry with which a TPM opens the keys of an owner again. No undo removes it.
std::string regained_entry(const std::string& owner, const owner_id& tpm);

struct handover_reversal {
  received_entries dropped;  ///< The receiver loses these entries.
  received_entries regained; ///< The giver gets these, because it lost the keys in a move.
};
/// Returns the changes that reverse all hand-overs from the giver to this receiver.
handover_reversal reversal_of(const owner_id& giver, const key_holder& receiver);

/// Removes the entries from a document.
void drop_keys(key_holder& receiver, const received_entries& entries);

/// Returns the owners that the entries name, sorted and each once.
std::vector<std::string> owners_in(const received_entries& entries);

} // namespace custos::coordinator
