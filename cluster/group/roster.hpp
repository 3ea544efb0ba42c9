#pragma once
// What the membership of a group records about each coordinator.

#include "cluster/replica/membership_plan.hpp"
#include "messages/error.hpp"

namespace custos::cluster::group {

inline constexpr std::size_t coordinators_max = 16;

struct roster_entry {
  std::string name;
  std::string url; ///< Callers reach the coordinator here. Its link has the same host.
  std::uint16_t link_port = 0;
  std::string etcd_prefix = {};      ///< This is empty if its configuration does not name etcd.
  std::string key_id = {};           ///< The id of its client key. An earlier release reports none.
  std::string rekey_attempt = {};    ///< The attempt at a rekey for which it has made `next_key`.
  bytes next_key = {};               ///< The public half of its next client key, in DER.
  bool accepts_notes = false;        ///< It understands adapters/http/forwarded.hpp.
  bool reads_sealed_factors = false; ///< This implies `accepts_notes`.

  friend bool operator==(const roster_entry&, const roster_entry&) = default;
};

std::string write_roster_entry(const roster_entry& entry);
/// Returns an entry without a name if the text is not from write_roster_entry().
roster_entry read_roster_entry(std::string_view info);

/// Returns the membership after one step towards an odd number of voters, if a step is due. A
/// standby replaces a voter that is in `lost`, so that servers can be replaced one by one.
std::optional<raft::membership> next_roles(const raft::membership& members,
                                           const replica::members_seen& seen,
                                           const std::set<raft::replica_id>& lost);

} // namespace custos::cluster::group
