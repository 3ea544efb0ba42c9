#include "actors/keyprovider/register/open_keys.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/impact/impact_text.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

bool is_entry_in_use(const register_entry& entry, const config_snapshot& config) {
  return !entry.is_forgotten() && !entry.is_given_up() &&
         !config.key_revocations.contains(entry.id);
}

bool has_root_key_in_use(const register_table& table, const config_snapshot& config,
                         const std::string& provider, const std::string& host) {
  const auto& rows = table.rows();
  for (auto row = rows.lower_bound(host + "/"); row != rows.end() && row->second.entry.host == host;
       ++row)
    if (const auto& entry = row->second.entry;
        entry.provider == provider && has_root_context(entry) && is_entry_in_use(entry, config))
      return true;
  return false;
}

std::map<std::string, protocol::host_sample> hosts_with_open_roots(const register_table& table,
                                                                   const config_snapshot& config) {
  std::map<std::string, protocol::host_sample> out;
  for (const auto& [name, host] : table.roots().all())
    if (const auto provider = config.key_providers.find(name);
        provider != config.key_providers.end() && opens_in_phase(provider->second.access, false) &&
        exclusion_of(config, host) == host_exclusion::none &&
        has_root_key_in_use(table, config, name, host))
      out[name].add(host);
  return out;
}

/// Returns the hosts that have shared keys of machines, unless their provider shares all its keys.
std::map<std::string, protocol::host_sample>
hosts_with_shared_machines(const register_table& table, const config_snapshot& config) {
  std::map<std::string, protocol::host_sample> out;
  std::map<std::string, std::string> last_hosts;
  for (const auto& [position, row] : table.rows()) {
    const auto& entry = row.entry;
    if (entry.kind != "vm" || entry.owner_id != "shared" || !is_entry_in_use(entry, config))
      continue;
    const auto provider = config.key_providers.find(entry.provider);
    if (provider == config.key_providers.end())
      continue;
    const auto& owners = provider->second.owners;
    if (owners.machine_group.empty() && !owners.new_keys.empty() && owners.new_keys != "shared" &&
        std::exchange(last_hosts[entry.provider], entry.host) != entry.host)
      out[entry.provider].add(entry.host);
  }
  return out;
}

} // namespace

std::vector<protocol::unmatched_name> keys_left_open(const register_table& table,
                                                     const config_snapshot& config) {
  std::vector<protocol::unmatched_name> out;
  const auto add = [&out](const std::string& provider, const char* kind, std::string message) {
    if (out.size() < protocol::unmatched_names_max)
      out.push_back({"key-providers/" + provider, kind, provider, "", std::move(message)});
  };
  for (const auto& [provider, hosts] : hosts_with_open_roots(table, config))
    add(provider, "root_keys",
        "the running system gets the key of its root disk on " + protocol::counted_hosts(hosts) +
            ", until the next boot");
  for (const auto& [provider, hosts] : hosts_with_shared_machines(table, config))
    add(provider, "machine_keys",
        "any admitted host can open the keys of virtual machines on " +
            protocol::counted_hosts(hosts));
  return out;
}

} // namespace custos::keyprovider
