#include "cluster/store/sole_member.hpp"

#include "cluster/log/replicated_log.hpp"
#include "cluster/replica/member_info.hpp"
#include "cluster/replica/raft_store.hpp"
#include "cluster/store/era_file.hpp"
#include "cluster/store/start_note.hpp"
#include "messages/protocol/era/era_memory.hpp"

namespace custos::cluster {

namespace {

auto newest_members(const replica::stored_replica& found) {
  auto members = found.base.members;
  for (const auto& entry : found.entries)
    if (entry.kind == raft::entry_kind::members)
      members = entry.members;
  return members;
}

/// Returns the detail of the audit record. audit::add_lost_logs() reads the names after the colon.
std::string recovery_detail(const replica::stored_replica& found, const std::string& cluster_id) {
  auto out = "without the other nodes of cluster " + cluster_id + ":";
  for (const auto& one : replica::known_members(*newest_members(found)))
    if (one.id != found.self)
      out += " " + one.info.name;
  return out;
}

/// Returns the entry with which the replica becomes the only voter, in an era of its own.
result<raft::entry> entry_for_sole_member(const replica::stored_replica& found) {
  const auto members = newest_members(found);
  const auto* const self = raft::find_member(*members, found.self);
  if (self == nullptr)
    return make_error(errc::invalid_argument,
                      "this node was removed, or has never received the configuration. Use another "
                      "server, or `custos restore`");
  const auto era = next_store_era(era_of(found.durable.term)) + 1;
  const raft::membership alone{{found.self, raft::member_role::voter, self->info}};
  return raft::entry{era << term_bits_in_era, raft::entry_kind::members, nullptr,
                     std::make_shared<const raft::membership>(alone)};
}

/// Returns an era that ends this one, and any that has ended it.
protocol::era_facts era_after(const std::filesystem::path& data_dir, const std::string& id) {
  protocol::era_facts out;
  const protocol::era_memory known(era_file(data_dir, id));
  for (const auto& one : known.all())
    if (one->id == id || one->facts.has_ended(id))
      out.end(one->id, one->facts);
  out.end(id, {});
  return out;
}

} // namespace

result<void> make_sole_member(const std::filesystem::path& data_dir,
                              const node_key_access& access) {
  CUSTOS_TRY(const auto node, node_store::open(data_dir, access));
  CUSTOS_TRY(const auto found, replica::load_replica(*node->store()));
  CUSTOS_TRY(const auto entry, entry_for_sole_member(found));
  raft::write change;
  change.durable = {entry.term, 0};
  change.first = found.base.index + found.entries.size() + 1;
  change.entries = {entry};
  rocksdb::write_batch batch;
  replica::stored_log(found).add(batch, change);
  // If the other nodes come back, the coordinator must not take them for this cluster.
  auto keys = *node->keys();
  keys.cluster_id = crypto::hex(crypto::random_bytes(keys.cluster_id.size() / 2));
  CUSTOS_CHECK(add_cluster_keys(batch, keys, node->seals()->ring()));
  CUSTOS_CHECK(leave_start_note(data_dir, keys.cluster_id, "cluster.continue_alone",
                                recovery_detail(found, node->keys()->cluster_id)));
  CUSTOS_CHECK(begin_era(data_dir, keys, era_after(data_dir, node->keys()->cluster_id)));
  return node->store()->write(batch);
}

} // namespace custos::cluster
