#include "cluster/group/shared_state.hpp"

#include "adapters/octets/octets.hpp"

namespace custos::cluster::group {

namespace {

constexpr std::string_view state_head_key = "state-head";
constexpr std::uint8_t state_format = 1;

enum class command_kind : std::uint8_t { claim = 1, release, batch };
enum class change_kind : std::uint8_t { put = 1, erase, erase_prefix };

void write_change(octet_writer& out, change_kind kind, std::string_view key, byte_view value) {
  out(kind);
  out.part(as_bytes(key), 2).part(value, 4);
}

/// Reads changes up to the end of the input.
result<rocksdb::write_batch> read_changes(octet_reader& in) {
  rocksdb::write_batch out;
  while (in.left() != 0) {
    change_kind kind{};
    std::string key;
    in(kind, sized<std::uint16_t>(key, rocksdb::key_bytes_max - state_prefix.size()));
    const auto content = in.part(4);
    in.know(kind >= change_kind::put && kind <= change_kind::erase_prefix, kind);
    if (kind == change_kind::put)
      out.put(std::move(key), to_bytes(content));
    else if (kind == change_kind::erase)
      out.erase(std::move(key));
    else
      out.erase_prefix(std::move(key));
  }
  CUSTOS_CHECK(in.status());
  return out;
}

void write_head(octet_writer& out, const state_head& h) {
  out(state_format, h.applied, h.claim, h.holder, h.nonce, h.batches, h.must_wait);
}

state_head read_head(octet_reader& in) {
  state_head h;
  std::uint8_t format = 0;
  in.field("format", format);
  in.know(format == state_format, format);
  in(h.applied, h.claim, h.holder, h.nonce, h.batches, h.must_wait);
  return h;
}

} // namespace

bytes claim_command(raft::replica_id holder, std::uint64_t nonce) {
  octet_writer out;
  out(command_kind::claim, holder, nonce);
  return out.take();
}

bytes release_command(raft::log_index claim) {
  octet_writer out;
  out(command_kind::release, claim, std::uint64_t{0});
  return out.take();
}

bytes batch_command(raft::log_index claim, std::uint64_t number,
                    const rocksdb::write_batch& batch) {
  octet_writer out;
  out(command_kind::batch, claim, number);
  for (const auto& c : batch.changes()) {
    const auto kind = c.value    ? change_kind::put
                      : c.prefix ? change_kind::erase_prefix
                                 : change_kind::erase;
    write_change(out, kind, c.key, c.value ? byte_view(*c.value) : byte_view());
  }
  return out.take();
}

result<void> apply_command(state_head& head, raft::log_index index, byte_view command,
                           rocksdb::write_batch& out) {
  octet_reader in(command, "a command of the coordinators");
  command_kind kind{};
  std::uint64_t first = 0;
  std::uint64_t second = 0;
  in.field("kind", kind);
  in.know(kind >= command_kind::claim && kind <= command_kind::batch, kind);
  in(first, second);
  CUSTOS_TRY(const auto changes, read_changes(in));
  // A holder writes its first batch only after it has waited for all earlier holders.
  const bool has_waited = head.batches > 0;
  if (kind == command_kind::claim && second != head.nonce) {
    const bool must_wait = head.claim != 0 && !(head.holder == first && has_waited);
    head = {head.applied, index, first, second, 0, must_wait};
  } else if (kind == command_kind::release && first == head.claim && has_waited) {
    head.claim = head.holder = head.batches = 0;
  } else if (kind == command_kind::batch && head.claim != 0 && first == head.claim &&
             second == head.batches + 1) {
    ++head.batches;
    for (const auto& change : changes.changes())
      add_prefixed(out, state_prefix, change);
  }
  return {};
}

void add_prefixed(rocksdb::write_batch& to, std::string_view prefix,
                  const rocksdb::write_batch::change& change) {
  auto key = std::string(prefix) + change.key;
  if (change.value)
    to.put(std::move(key), *change.value);
  else if (change.prefix)
    to.erase_prefix(std::move(key));
  else
    to.erase(std::move(key));
}

void add_head(rocksdb::write_batch& batch, const state_head& head) {
  octet_writer out;
  write_head(out, head);
  batch.put(std::string(state_head_key), out.take());
}

result<state_head> load_head(const rocksdb::kv_store& store) {
  CUSTOS_TRY(const auto stored, store.get(state_head_key));
  if (!stored)
    return state_head{.applied = 0};
  octet_reader in(*stored, state_head_key);
  const auto head = read_head(in);
  CUSTOS_CHECK(in.finish());
  return head;
}

result<bytes> make_image(const rocksdb::kv_store& store, const state_head& head) {
  octet_writer out;
  write_head(out, head);
  CUSTOS_CHECK(store.visit(state_prefix, [&out](std::string_view key, byte_view value) {
    write_change(out, change_kind::put, key.substr(state_prefix.size()), value);
    return result<void>();
  }));
  return out.take();
}

result<void> add_image(rocksdb::write_batch& batch, byte_view image) {
  octet_reader in(image, "a snapshot of the coordinators");
  const auto head = read_head(in);
  CUSTOS_TRY(const auto values, read_changes(in));
  batch.erase_prefix(std::string(state_prefix));
  for (const auto& value : values.changes())
    add_prefixed(batch, state_prefix, value);
  add_head(batch, head);
  return {};
}

} // namespace custos::cluster::group
