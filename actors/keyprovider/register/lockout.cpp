#include "actors/keyprovider/register/lockout.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/host_access.hpp"
#include "actors/keyprovider/gate/ownership.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

/// A key that a host owns is judged like a shared one, since only a hand-over takes it away.
std::optional<key_owner> judged_owner(const register_entry& entry) {
  constexpr std::string_view group_prefix = "group-";
  if (entry.owner_id.empty())
    return std::nullopt;
  key_owner out;
  if (entry.owner_id.starts_with(group_prefix))
    if (const auto id = crypto::from_hex(entry.owner_id.substr(group_prefix.size()));
        id && id->size() == out.id.size()) {
      out.kind = owner_kind::group;
      std::ranges::copy(*id, out.id.begin());
    }
  return out;
}

bool may_open_entry(const register_entry& entry, const key_provider& provider,
                    const token_facts& token, const config_snapshot& config) {
  if (!lets_pass(provider.access, config, token))
    return false;
  bytes context;
  if (!provider.access.machines.empty() || !provider.owners.machine_group.empty())
    if (auto decoded = crypto::from_base64url(entry.context))
      context = *std::move(decoded);
  const key_user user{config, provider, token.host, tpm_id(token.ek_spki_sha256)};
  return is_for_context(provider.access, context) &&
         check_owner(user, judged_owner(entry), context).ok();
}

} // namespace

std::vector<std::string> locked_providers(const host_record& host,
                                          const attestation::tpm_finding* tpm,
                                          std::span<const register_entry* const> entries,
                                          const indexed_config& current) {
  std::vector<std::string> out;
  const auto& config = *current.config;
  const auto bound = config.hosts.find(host.host);
  if (!host.last.accepted || (bound != config.hosts.end() && bound->second.quarantined))
    return out;
  const auto token = last_token(host, config, tpm);
  const bool is_good = is_in_good_standing(host, token, current);
  for (const auto* const entry : entries) {
    const auto provider = config.key_providers.find(entry->provider);
    if (provider == config.key_providers.end() || entry->is_forgotten() ||
        config.key_revocations.contains(entry->id) ||
        std::ranges::find(out, entry->provider) != out.end())
      continue;
    if (!is_good || !may_open_entry(*entry, provider->second, token, config))
      out.push_back(entry->provider);
  }
  std::ranges::sort(out);
  return out;
}

} // namespace custos::keyprovider
