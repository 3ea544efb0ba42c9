#include "actors/keyprovider/register/lockout.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/host_access.hpp"
#include "actors/keyprovider/gate/ownership.hpp"
#include "actors/keyprovider/register/entry_access.hpp"

#include <algorithm>

namespace custos::keyprovider {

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

    if (entry->is_forgotten() || config.key_revocations.contains(entry->id) ||
        std::ranges::find(out, entry->provider) != out.end())
      continue;
    if (!is_good || !may_open_entry(*entry, token, config))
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
