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

/// The configuration does not tell which primary keys a key server has.
bool may_have_primary_key(const key_provider& provider, const std::string& id) {
  return provider.type != provider_type::native ||
         std::ranges::find(provider.primary_keys, id, &native_key::id) !=
             provider.primary_keys.end();
}

bool is_member_in(const config_snapshot& config, const std::string& group,
                  const std::string& host) {
  const auto found = config.host_groups.find(group);
  return found != config.host_groups.end() && is_member(found->second, host);
}

bool may_open_entry(const register_entry& entry, const key_provider& provider,
                    const token_facts& token, const config_snapshot& config) {
  if (!may_have_primary_key(provider, entry.primary_key) ||
      !lets_pass(provider.access, config, token))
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
    if (entry->is_forgotten() || config.key_revocations.contains(entry->id) ||
        std::ranges::find(out, entry->provider) != out.end())
      continue;
    if (!is_good || provider == config.key_providers.end() ||
        !may_open_entry(*entry, provider->second, token, config))
      out.push_back(entry->provider);
  }
  std::ranges::sort(out);
  return out;
}

std::vector<protocol::unmatched_name> missing_primary_keys(const primary_key_counts& counts,
                                                           const config_snapshot& config) {
  std::vector<protocol::unmatched_name> out;
  for (const auto& [name, keys] : counts) {
    const auto provider = config.key_providers.find(name);
    const bool is_deleted = provider == config.key_providers.end();
    std::int64_t entries = 0;
    for (const auto& [id, count] : keys.by_primary_key)
      if (is_deleted || !may_have_primary_key(provider->second, id))
        entries += count;
    if (entries == 0 || out.size() == protocol::unmatched_names_max)
      continue;
    auto message = std::to_string(entries);
    message.append(entries == 1 ? " registered key needs " : " registered keys need ")
        .append(is_deleted ? "this provider, which was deleted" : "a primary key that was retired")
        .append("; give up lost keys with `custos key forget`");
    out.push_back({"key-providers/" + name, "primary_key", name, "", std::move(message)});
  }
  return out;
}

providers_by_host lost_group_keys(const register_table& table,
                                  const std::vector<std::string>& groups,
                                  const config_snapshot& before, const config_snapshot& after) {
  std::map<std::string, std::string> groups_by_id;
  for (const auto& group : groups)
    groups_by_id.emplace(to_string(key_owner{owner_kind::group, group_id(group)}), group);
  providers_by_host out;
  for (const auto& [position, row] : table.rows()) {
    const auto& entry = row.entry;
    const auto owner = groups_by_id.find(entry.owner_id);
    if (owner != groups_by_id.end() && !entry.is_forgotten() &&
        !after.key_revocations.contains(entry.id) &&
        is_member_in(before, owner->second, entry.host) &&
        !is_member_in(after, owner->second, entry.host))
      out[entry.host].insert(entry.provider);
  }
  return out;
}

} // namespace custos::keyprovider
