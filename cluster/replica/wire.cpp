#include "cluster/replica/wire.hpp"

#include "adapters/octets/octets.hpp"

namespace custos::cluster::replica {

namespace {

using namespace raft;

constexpr std::uint8_t message_version = 1;

// ---- parts --------------------------------------------------------------------------------------

/// Terms and indexes.
void counts(auto& v, auto&... n) {
  v(n...);
  v.check(((n <= count_max) && ...));
}

void parts(auto& v, like<membership> auto& members) {
  v(sized<std::uint8_t>(members, members_max));
  replica_id before = 0;
  for (auto& m : members) {
    v(m.id, m.role, sized(m.info, member_info_bytes_max));
    v.check(m.role == member_role::standby || m.role == member_role::voter);
    v.check(m.id > before);
    before = m.id;
  }
}

void parts(auto& v, like<bytes> auto& command) {
  v(sized(command, entry_bytes_max));
}

/// Never null.
template <class T>
void parts(octet_writer& out, const std::shared_ptr<const T>& shared) {
  parts(out, *shared);
}
template <class T>
void parts(octet_reader& in, std::shared_ptr<const T>& shared) {
  auto read = std::make_shared<T>();
  parts(in, *read);
  shared = std::move(read);
}

void parts(auto& v, like<log_base> auto& base) {
  counts(v, base.index, base.term, base.members_index);
  parts(v, base.members);
  v.check(base.members_index <= base.index);
}

void parts(auto& v, like<entry> auto& e) {
  counts(v, e.term);
  v(e.kind);
  if (e.kind == entry_kind::command)
    parts(v, e.command);
  else if (e.kind == entry_kind::members)
    parts(v, e.members);
  else
    v.check(e.kind == entry_kind::nothing);
}

// ---- messages, behind their term ----------------------------------------------------------------

void parts(auto& v, like<vote_request> auto& m) {
  counts(v, m.last_index, m.last_term);
  v(m.transfer);
}

void parts(auto& v, like<vote_response> auto& m) {
  v(m.granted);
}

void parts(auto& v, like<append_request> auto& m) {
  counts(v, m.prev_index, m.prev_term, m.commit);
  v(m.round, sized(m.entries, entries_max));
  for (auto& e : m.entries)
    parts(v, e);
}

void parts(auto& v, like<append_response> auto& m) {
  v(m.success);
  counts(v, m.prev_index, m.match, m.hint, m.hint_term);
  v(m.round);
}

void parts(auto& v, like<snapshot_chunk> auto& m) {
  parts(v, m.at);
  v(m.total, m.offset, sized(m.data));
}

void parts(auto& v, like<snapshot_response> auto& m) {
  counts(v, m.index);
  v(m.offset, m.done);
}

void parts(auto&, like<timeout_now> auto&) {}

void parts(auto& v, like<pre_vote_request> auto& m) {
  counts(v, m.last_index, m.last_term);
}

void parts(auto& v, like<pre_vote_response> auto& m) {
  v(m.granted);
}

// ---- what is stored -----------------------------------------------------------------------------

error bad(std::string_view what) {
  return make_error(errc::malformed, std::string(what) + " does not have its form");
}

/// version(1) || value
template <class Value>
bytes stored(const Value& value) {
  octet_writer out;
  out(message_version);
  parts(out, value);
  return out.take();
}

template <class Value>
result<Value> unstored(byte_view octets, std::string_view what) {
  octet_reader in(octets);
  std::uint8_t version = 0;
  in(version);
  if (version != message_version)
    return make_error(errc::unsupported, std::string(what) + " is of another version");
  Value out;
  parts(in, out);
  if (!in.finish())
    return bad(what);
  return out;
}

} // namespace

bytes encode(const message& m) {
  octet_writer out;
  out(message_version, static_cast<std::uint8_t>(m.index() + 1), term_of(m));
  std::visit([&](const auto& one) { parts(out, one); }, m);
  return out.take();
}

result<message> decode_message(byte_view octets) {
  octet_reader in(octets);
  std::uint8_t version = 0;
  std::uint8_t kind = 0;
  term_number term = 0;
  in(version, kind);
  counts(in, term);
  if (version != message_version)
    return make_error(errc::unsupported, "a replica's message is of another version");
  message out;
  if (!emplace_number(out, kind))
    return make_error(errc::unsupported, "a replica's message is of a kind not known here");
  const auto read = [&](auto& m) {
    m.term = term;
    parts(in, m);
  };
  std::visit(read, out);
  if (!in.finish())
    return bad("a replica's message");
  return out;
}

bytes encode(const entry& e) {
  return stored(e);
}

result<entry> decode_entry(byte_view octets) {
  return unstored<entry>(octets, "an entry of the log");
}

bytes encode(const log_base& base) {
  return stored(base);
}

result<log_base> decode_base(byte_view octets) {
  return unstored<log_base>(octets, "the base of the log");
}

bytes encode(const membership& members) {
  return stored(members);
}

result<membership> decode_members(byte_view octets) {
  return unstored<membership>(octets, "a membership");
}

} // namespace custos::cluster::replica
