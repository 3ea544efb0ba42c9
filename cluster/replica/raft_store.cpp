#include "cluster/replica/raft_store.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/octets/octets.hpp"
#include "cluster/replica/wire.hpp"

namespace custos::cluster::replica {

namespace {

constexpr std::uint8_t record_version = 1;
constexpr std::string_view self_key = "raft/self";
constexpr std::string_view introduction_key = "raft/introduction";
constexpr std::string_view state_key = "raft/state";
constexpr std::string_view base_key = "raft/base";
constexpr std::string_view seen_key = "raft/seen";
constexpr std::string_view anchor_key = "raft/anchor";
constexpr std::string_view entry_prefix = "raft/entry/";
constexpr std::string_view out_of_service_key = "raft/out-of-service";

std::string entry_key(raft::log_index index) {
  octet_writer digits;
  digits(index);
  return std::string(entry_prefix) + crypto::hex(digits.take());
}

error damaged(std::string_view key, const std::string& how) {
  return make_error(errc::corrupted, "stored log: " + std::string(key) + ": " + how);
}

/// What is stored must read; a version of the future is told as such.
template <class T>
result<T> or_damaged(result<T> read, std::string_view key) {
  if (!read && read.failure().code != errc::unsupported)
    return damaged(key, read.failure().message);
  return read;
}

/// False: there are none.
result<bool> read_numbers(const rocksdb::kv_store& store, std::string_view key,
                          std::same_as<std::uint64_t> auto&... out) {
  CUSTOS_TRY(const auto value, store.get(key));
  if (!value)
    return false;
  octet_reader in(*value);
  std::uint8_t version = 0;
  in(version, out...);
  if (version != record_version)
    return make_error(errc::unsupported, std::string(key) + " is of another version");
  if (!in.finish())
    return damaged(key, "it does not have its form");
  return true;
}

void put_numbers(rocksdb::write_batch& batch, std::string_view key,
                 std::same_as<std::uint64_t> auto... numbers) {
  octet_writer out;
  out(record_version, numbers...);
  batch.put(std::string(key), out.take());
}

result<void> load_seen_positions(const rocksdb::kv_store& store, applied_by_member& out) {
  CUSTOS_TRY(const auto value, store.get(seen_key));
  if (!value)
    return {};
  octet_reader in(*value);
  std::uint8_t version = 0;
  in(version);
  while (in.status() && in.left() > 0) {
    raft::replica_id id = 0;
    in(id);
    in(out[id]);
  }
  return version == record_version && in.finish()
             ? result<void>()
             : damaged(seen_key, "expected the positions of members");
}

result<void> load_entries(const rocksdb::kv_store& store, stored_replica& out) {
  CUSTOS_TRY(const auto found, store.scan(entry_prefix));
  auto term = out.base.term;
  for (const auto& one : found) {
    if (one.key != entry_key(out.base.index + out.entries.size() + 1))
      return damaged(one.key, "the entry before it is missing");
    CUSTOS_TRY(auto e, or_damaged(decode_entry(one.value), one.key));
    if (e.term < term || e.term > out.durable.term)
      return damaged(one.key, "its term does not fit");
    term = e.term;
    out.entries.push_back(std::move(e));
  }
  return {};
}

} // namespace

result<stored_replica> load_replica(const rocksdb::kv_store& store) {
  CUSTOS_TRY(const auto out_of_service, store.get(out_of_service_key));
  if (out_of_service)
    return make_error(errc::corrupted, "this replica took itself out of service: " +
                                           std::string(as_text(*out_of_service)));
  stored_replica out;
  CUSTOS_TRY(const bool is_there, read_numbers(store, self_key, out.self));
  if (!is_there)
    return make_error(errc::not_found, "the store holds no replica");
  if (out.self == 0)
    return damaged(self_key, "expected a replica's number");
  CUSTOS_TRY(const auto introduction, store.get(introduction_key));
  if (introduction) {
    CUSTOS_TRY(out.introduction, or_damaged(decode_members(*introduction), introduction_key));
  }
  CUSTOS_CHECK(read_numbers(store, state_key, out.durable.term, out.durable.voted_for));
  CUSTOS_TRY(const auto base, store.get(base_key));
  if (base) {
    CUSTOS_TRY(out.base, or_damaged(decode_base(*base), base_key));
  }
  CUSTOS_TRY(const auto anchor, store.get(anchor_key));
  out.anchor = anchor.value_or(bytes());
  CUSTOS_CHECK(load_entries(store, out));
  CUSTOS_CHECK(load_seen_positions(store, out.seen));
  return out;
}

void add_seen_positions(rocksdb::write_batch& batch, const applied_by_member& seen) {
  if (seen.empty())
    return;
  octet_writer out;
  out(record_version);
  for (const auto& [id, applied] : seen)
    out(id, applied);
  batch.put(std::string(seen_key), out.take());
}

void add_first_replica(rocksdb::write_batch& batch, const std::string& info) {
  constexpr raft::replica_id self = 1;
  constexpr raft::replica_id nobody = 0;
  const auto base = raft::bootstrap_base({{self, raft::member_role::voter, info}});
  put_numbers(batch, self_key, self);
  put_numbers(batch, state_key, base.term, nobody);
  batch.put(std::string(base_key), encode(base));
}

void add_joining_replica(rocksdb::write_batch& batch, raft::replica_id self,
                         const raft::membership& introduction) {
  put_numbers(batch, self_key, self);
  batch.put(std::string(introduction_key), encode(introduction));
}

void add_out_of_service(rocksdb::write_batch& batch, const std::string& why) {
  batch.put(std::string(out_of_service_key), why);
}

void stored_log::erase(rocksdb::write_batch& batch, raft::log_index first, raft::log_index last) {
  for (auto i = first; i <= last; ++i)
    batch.erase(entry_key(i));
}

void stored_log::add(rocksdb::write_batch& batch, const raft::write& w) {
  if (w.durable)
    put_numbers(batch, state_key, w.durable->term, w.durable->voted_for);
  if (!w.anchor.empty())
    batch.put(std::string(anchor_key), w.anchor);
  if (w.installs) {
    erase(batch, base_ + 1, last_);
    batch.put(std::string(base_key), encode(w.installs->at));
    base_ = w.installs->at.index;
    last_ = base_;
  }
  if (w.first != 0) {
    erase(batch, w.first + w.entries.size(), last_);
    last_ = w.first - 1;
    for (const auto& e : w.entries)
      batch.put(entry_key(++last_), encode(e));
  }
  if (w.compacts && w.compacts->index > base_) {
    erase(batch, base_ + 1, w.compacts->index);
    batch.put(std::string(base_key), encode(*w.compacts));
    base_ = w.compacts->index;
  }
}

} // namespace custos::cluster::replica
