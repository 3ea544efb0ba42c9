#include "cluster/group/roster.hpp"

#include "adapters/octets/octets.hpp"

namespace custos::cluster::group {

std::string write_roster_entry(const roster_entry& entry) {
  octet_writer out;
  out(sized<std::uint16_t>(entry.name), sized<std::uint16_t>(entry.url), entry.link_port,
      sized<std::uint16_t>(entry.etcd_prefix));
  if (!entry.key_id.empty())
    out(sized<std::uint16_t>(entry.key_id));
  if (!entry.next_key.empty() || entry.accepts_notes)
    out(sized<std::uint16_t>(entry.rekey_attempt), sized<std::uint16_t>(entry.next_key),
        entry.accepts_notes);
  if (entry.accepts_notes && entry.reads_sealed_factors)
    out(true);
  return std::string(as_text(out.view()));
}

roster_entry read_roster_entry(std::string_view info) {
  roster_entry out;
  octet_reader in(as_bytes(info));
  if (!in(sized<std::uint16_t>(out.name), sized<std::uint16_t>(out.url), out.link_port,
          sized<std::uint16_t>(out.etcd_prefix)))
    return {};
  // Earlier releases end here, and later ones may append more.
  if (!in(sized<std::uint16_t>(out.key_id)))
    out.key_id.clear();
  else if (!in(sized<std::uint16_t>(out.rekey_attempt), sized<std::uint16_t>(out.next_key),
               out.accepts_notes))
    out.rekey_attempt.clear();
  else if (!in(out.reads_sealed_factors))
    out.reads_sealed_factors = false;
  return out;
}

std::optional<raft::membership> next_roles(const raft::membership& members,
                                           const replica::members_seen& seen,
                                           const std::set<raft::replica_id>& lost) {
  if (auto next = replica::next_membership(members, seen))
    return next;
  const auto standby = replica::successor(members, seen, raft::member_role::standby);
  const bool has_lost_voter =
      std::ranges::any_of(lost, [&](raft::replica_id id) { return raft::is_voter(members, id); });
  if (!standby || !has_lost_voter || raft::voters_of(members) % 2 == 0)
    return std::nullopt;
  return replica::with_role(members, *standby, raft::member_role::voter);
}

} // namespace custos::cluster::group
