#include "actors/disks/root/earlier/unrecorded_slot.hpp"

#include "actors/disks/root/own_slots.hpp"

namespace custos::root {

void try_to_claim_key_slot(const host::agent_address& agent, luks::volume& volume,
                           const host::root_token& token) {
  if (token.kind == host::volume_kind::root || own_slot(volume, token.slot) ||
      !volume.slot(token.slot))
    return;
  const auto key = ask_key(agent, token);
  const auto claimed = key ? claim_slot(volume, token, token.slot, *key) : key.failure();
  if (!claimed)
    say("key slot " + std::to_string(token.slot) +
        " cannot be proven to hold the key from Custos: " + claimed.failure().message);
}

} // namespace custos::root
