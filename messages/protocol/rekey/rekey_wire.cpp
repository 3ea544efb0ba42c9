#include "messages/protocol/rekey/rekey_wire.hpp"

#include "adapters/crypto/x509.hpp"

#include <algorithm>
#include <set>

namespace custos::protocol {

bool rekey_state::uses_new_primary_keys() const {
  return std::ranges::all_of(providers, &old_provider::uses_new_key);
}

rekey_state rekey_state_of(const config_snapshot& config) {
  rekey_state out;
  const auto* const record = config.latest_rekey();
  if (record == nullptr)
    return out;
  out.number = record->number;
  out.began = record->began;
  out.finished = record->is_finished;
  for (const auto& der : record->former_signers)
    if (const auto signer = crypto::certificate_from_der(der)) // The codec has checked them.
      out.former_signers += signer->pem();
  const std::set old(record->old_primary_keys.begin(), record->old_primary_keys.end());
  for (const auto& [name, provider] : config.key_providers) {
    old_provider found{name};
    for (const auto& key : provider.primary_keys)
      if (old.contains(key.id))
        found.old_keys.push_back(key.id);
    found.has_new_key = found.old_keys.size() < provider.primary_keys.size();
    found.uses_new_key = !old.contains(provider.primary_key_id);
    if (!found.old_keys.empty())
      out.providers.push_back(std::move(found));
  }
  return out;
}

} // namespace custos::protocol
