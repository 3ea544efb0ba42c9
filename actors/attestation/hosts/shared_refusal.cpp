#include "actors/attestation/hosts/shared_refusal.hpp"

#include "messages/host_identity.hpp"

namespace custos::attestation {

std::optional<host_boots> with_newest_state(const config_snapshot& config, const host_table& hosts,
                                            const host_id& host) {
  const auto record = hosts.find(host);
  const auto refused = hosts.refused_state_of(host);
  const auto bound = config.hosts.find(host);
  if (config.version.number < cluster_version_rollbacks || !record || !refused ||
      record->ak_name != refused->ak_name || bound == config.hosts.end())
    return std::nullopt;
  const auto known = config.boots.find(host);
  auto all = known == config.boots.end() ? host_boots{host, bound->second.ek_spki_sha256, {}}
                                         : known->second;
  if (const auto& stored = all.earliest;
      stored && stored->ak_name == refused->ak_name &&
      (stored->rollbacks > record->rollbacks || is_earlier(clock_of(*refused), clock_of(*stored))))
    return std::nullopt;
  all.earliest = state_at(clock_of(*record), record->ak_name, record->rollbacks);
  ++all.revision;
  return all;
}

} // namespace custos::attestation
