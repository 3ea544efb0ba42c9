#include "actors/keyprovider/register/lockout.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/host_access.hpp"
#include "actors/keyprovider/gate/kept_days.hpp"
#include "actors/keyprovider/gate/ownership.hpp"
#include "actors/keyprovider/register/entry_access.hpp"
#include "adapters/crypto/crypto.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>
#include <set>

namespace custos::keyprovider {

namespace {

bool ends_refusal(const register_entry& entry, const refused_key& refusal) {
  if (entry.forgotten_ms > refusal.at_ms)
    return true;
  if (entry.used_ms <= refusal.at_ms || entry.provider != refusal.provider)
    return false;
  if (refusal.lacks_primary_key && entry.primary_key == refusal.primary_key)
    return true;
  // Without a file or a context, nothing shows that this is the same key.
  return entry.context == refusal.context &&
         (refusal.file.empty() ? !refusal.context.empty() : entry.has_file(refusal.file));
}

bool has_ended(const refused_key& refusal, const register_table& table,
               const config_snapshot& config) {
  const auto provider = config.key_providers.find(refusal.provider);
  if (provider == config.key_providers.end() ||
      exclusion_of(config, refusal.host) != host_exclusion::none)
    return true;
  if (refusal.lacks_primary_key && provider->second.type == provider_type::native &&
      may_have_primary_key(provider->second, refusal.primary_key))
    return true;
  const auto& rows = table.rows();
  for (auto row = rows.lower_bound(refusal.host + "/");
       row != rows.end() && row->second.entry.host == refusal.host; ++row)
    if (ends_refusal(row->second.entry, refusal))
      return true;
  return false;
}

bool is_entry_of_volume(const register_entry& entry) {
  const auto context = crypto::from_base64url(entry.context);
  return context && is_volume(*context);
}

/// Returns a refusal for each revoked key that a host's volume still has, because a host may not
/// try such a key before its next boot.
std::vector<refused_key> revoked_volume_keys(const register_table& table,
                                             const config_snapshot& config) {
  std::vector<refused_key> out;
  if (config.key_revocations.begin() == config.key_revocations.end())
    return out;
  for (const auto& [position, row] : table.rows())
    if (const auto& entry = row.entry;
        config.key_revocations.contains(entry.id) && !entry.is_forgotten() &&
        !entry.is_given_up() && config.hosts.contains(entry.host) &&
        exclusion_of(config, entry.host) == host_exclusion::none && is_entry_of_volume(entry))
      out.push_back({entry.host, entry.provider, entry.context, "", "", false,
                     "the key " + entry.id + " of a volume is revoked", entry.used_ms});
  return out;
}

} // namespace

std::vector<protocol::key_refusals> open_refusals(const register_table& table,
                                                  const config_snapshot& config, std::int64_t now,
                                                  std::string_view host) {
  std::map<std::pair<std::string, bool>, std::pair<protocol::key_refusals, std::string>> groups;
  auto open = host.empty() ? revoked_volume_keys(table, config) : std::vector<refused_key>();
  for (const auto& [position, one] : table.refusals().all())
    if ((host.empty() || one.host == host) && now * 1000 - one.at_ms <= refusal_life_ms &&
        !has_ended(one, table, config))
      open.push_back(one);
  std::ranges::stable_sort(open, {}, &refused_key::host);
  for (const auto& one : open) {
    auto& [group, last_host] = groups[{one.provider, one.lacks_primary_key}];
    if (std::exchange(last_host, one.host) != one.host)
      group.hosts.add(one.host);
    if (one.at_ms / 1000 >= group.at)
      group = {one.provider, one.lacks_primary_key ? one.primary_key : "", one.reason,
               one.at_ms / 1000, std::move(group.hosts)};
  }
  std::vector<protocol::key_refusals> out;
  for (auto& [key, group] : groups)
    out.push_back(std::move(group.first));
  return out;
}

std::vector<std::string> locked_providers(const host_record& record,
                                          const attestation::tpm_finding* tpm,
                                          std::span<const register_entry* const> entries,
                                          const indexed_config& current) {
  std::vector<std::string> out;
  const auto& config = *current.config;
  const auto earlier = before_other_tpm(record);
  const auto& host = earlier ? *earlier : record;
  const auto bound = config.hosts.find(host.host);
  if (!host.last.accepted || (bound != config.hosts.end() && bound->second.quarantined))
    return out;
  const auto token = last_token(host, config, tpm);
  const bool is_good = is_in_good_standing(host, token, current);
  for (const auto* const entry : entries) {
    if (entry->is_forgotten() || entry->is_given_up() ||
        config.key_revocations.contains(entry->id) ||
        std::ranges::find(out, entry->provider) != out.end())
      continue;
    if (!is_good || !may_open_entry(*entry, token, config))
      out.push_back(entry->provider);
  }
  std::ranges::sort(out);
  return out;
}

std::vector<std::string> locked_held_keys(const host_record& record,
                                          const attestation::tpm_finding* tpm,
                                          std::span<const protocol::held_key> keys,
                                          const indexed_config& current) {
  const auto& config = *current.config;
  const auto earlier = before_other_tpm(record);
  const auto& host = earlier ? *earlier : record;
  const auto token = last_token(host, config, tpm);
  if (!is_in_good_standing(host, token, current))
    return {};
  std::set<std::string> out;
  for (const auto& key : keys)
    if (const auto provider = config.key_providers.find(key.provider);
        provider != config.key_providers.end() &&
        may_have_primary_key(provider->second, key.primary_key) &&
        !may_open_held_key(key, provider->second, token, config))
      out.insert(key.provider);
  return {out.begin(), out.end()};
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

std::vector<protocol::unmatched_name> unfinished_rotations(const primary_key_counts& counts,
                                                           const config_snapshot& config) {
  std::vector<protocol::unmatched_name> out;
  for (const auto& [name, keys] : counts) {
    const auto provider = config.key_providers.find(name);
    if (provider == config.key_providers.end() || out.size() == protocol::unmatched_names_max)
      continue;
    std::int64_t entries = 0;
    for (const auto& [id, count] : keys.by_primary_key)
      if (id != provider->second.primary_key_id && may_have_primary_key(provider->second, id))
        entries += count;
    if (entries != 0)
      out.push_back({"key-providers/" + name, "rotation", name, "",
                     std::to_string(entries) + (entries == 1 ? " key is" : " keys are") +
                         " still under an earlier primary key"});
  }
  return out;
}

} // namespace custos::keyprovider
