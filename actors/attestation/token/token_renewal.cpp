#include "actors/attestation/token/token_renewal.hpp"

#include "actors/attestation/token/token_keyring.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

/// Verifiers have this long to fetch a successor before it signs.
constexpr std::int64_t successor_lead_s = std::int64_t{7} * 24 * 3600;

bool has_default_life(const token_key& key) {
  return key.signs_until - key.signs_from == token_key_signs_for_s;
}

} // namespace

token_key_renewal plan_token_key_renewal(const config_snapshot& config, std::int64_t now) {
  // A key that was made under a wrong date begins much later, and does not count.
  const token_key* latest = nullptr;
  for (const auto& [name, key] : config.token_keys)
    if (key.signs_from <= now + successor_lead_s &&
        (latest == nullptr || key.signs_from > latest->signs_from))
      latest = &key;
  token_key_renewal out;
  if (latest == nullptr || !has_default_life(*latest))
    return out;
  if (latest->signs_until <= now + successor_lead_s)
    out.successor = {latest->algorithm, std::max(now, latest->signs_until), {}, {}};
  // A date that jumps ahead must not delete the key that signs once it is corrected. So a key goes
  // only after its successor has taken over without a gap.
  for (const auto& [name, key] : config.token_keys) {
    const auto takes_over = [&old = key](const auto& other) {
      return other.second.signs_from > old.signs_from && other.second.signs_from <= old.expires;
    };
    if (has_default_life(key) && key.expires < now &&
        std::ranges::any_of(config.token_keys, takes_over))
      out.ended.push_back(name);
  }
  return out;
}

} // namespace custos::attestation
