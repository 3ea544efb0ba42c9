#include "cluster/log/sealed_log.hpp"

#include "adapters/octets/octets.hpp"
#include "cluster/replica/wire.hpp"

namespace custos::cluster {

namespace {

constexpr std::uint8_t sealed_log_version = 1;
constexpr std::size_t log_nonce_bytes = 12;
constexpr std::size_t log_tag_bytes = 16;

void position_parts(auto& v, like<chain_position> auto& p) {
  v(p.era, p.first, p.index, p.hash);
}

bytes record_context(const chain_position& before) {
  return octet_writer().octets(as_bytes("record")).octets(encode(before)).take();
}

bytes snapshot_context(std::uint64_t era) {
  return octet_writer().octets(as_bytes("snapshot")).number(era, 8).take();
}

/// The store has no head before the first record of an era.
bytes head_at(const chain_position& position) {
  if (position.index == position.first)
    return {};
  return octet_writer().number(position.index, 8).octets(position.hash).take();
}

chain_position position_after(chain_position position, byte_view sealed, std::size_t entries) {
  position.index += entries;
  const auto before = position.hash;
  crypto::digest_into(crypto::hash_alg::sha256, {before, sealed}, position.hash);
  return position;
}

result<void> check_head(const stored_page& page, const chain_position& reached) {
  if (page.has_more || page.head == head_at(reached))
    return {};
  const auto index =
      page.head.size() < 8 ? reached.first : decode_number(byte_view(page.head).first(8));
  const auto known = std::to_string(reached.index);
  if (index < reached.index)
    return log_refusal("etcd ends at entry " + std::to_string(index) + ", but entry " + known +
                       " was written: it has been rolled back or restored");
  return log_refusal(index == reached.index
                         ? "etcd has another entry " + known + " than the one that was written"
                         : "etcd lacks the entry after " + known);
}

} // namespace

error log_refusal(const std::string& what) {
  auto out = make_error(errc::unavailable, what + ". Changes are refused until that is repaired: "
                                                  "see \"When etcd is refused\" in the manual");
  out.check = log_refused_check;
  return out;
}

chain_position first_position(std::uint64_t era, raft::log_index index) {
  return {era, index, index, {}};
}

bytes encode(const chain_position& position) {
  octet_writer out;
  position_parts(out, position);
  return out.take();
}

chain_position decode_position(byte_view encoded) {
  chain_position out;
  octet_reader in(encoded);
  position_parts(in, out);
  return in.finish() ? out : chain_position();
}

result<bytes> sealed_log::seal(byte_view context, byte_view content) const {
  const auto nonce = crypto::random_bytes(log_nonce_bytes);
  CUSTOS_TRY(const auto sealed,
             crypto::aes256_gcm_seal(key_.reveal_secret(), nonce, context, content));
  octet_writer out;
  out(sealed_log_version, nonce, sealed.tag, sealed.ciphertext);
  return out.take();
}

result<crypto::secret_bytes> sealed_log::unseal(byte_view context, byte_view sealed) const {
  octet_reader in(sealed, "a sealed record");
  in.check(in.number(1) == sealed_log_version, "version 1");
  const auto nonce = in.take(log_nonce_bytes);
  const auto tag = in.take(log_tag_bytes);
  CUSTOS_CHECK(in.status());
  return crypto::aes256_gcm_open(key_.reveal_secret(), nonce, context, in.take(in.left()), tag);
}

result<void> sealed_log::follow(const stored_record& record, synced& out) const {
  const auto expected = std::to_string(out.reached.index + 1);
  if (record.index != out.reached.index + 1)
    return log_refusal("etcd lacks entry " + expected);
  const auto content = unseal(record_context(out.reached), record.content);
  if (!content)
    return log_refusal("entry " + expected + " in etcd was changed, or belongs elsewhere");
  octet_reader in(content->reveal_secret());
  std::size_t count = 0;
  for (; in.left() != 0; ++count) {
    CUSTOS_TRY(auto entry, replica::decode_entry(in.part(4)));
    out.entries.push_back(std::move(entry));
  }
  out.reached = position_after(out.reached, record.content, count);
  return {};
}

result<synced> sealed_log::load_snapshot(const sync_job& job) const {
  CUSTOS_TRY(const auto sealed, store_->load_snapshot(job.era));
  const auto content = unseal(snapshot_context(job.era), sealed);
  if (!content)
    return log_refusal("the snapshot in etcd was changed, or belongs elsewhere");
  synced out;
  octet_reader in(content->reveal_secret());
  position_parts(in, out.reached);
  CUSTOS_TRY(auto base, replica::decode_base(in.part(4)));
  if (job.from.era == job.era && out.reached.index <= job.from.index)
    return log_refusal("etcd lacks entry " + std::to_string(job.from.index + 1));
  out.snapshot = std::make_shared<const raft::snapshot>(
      raft::snapshot{std::move(base), std::make_shared<const bytes>(to_bytes(in.take(in.left())))});
  out.page.has_more = true;
  return out;
}

result<synced> sealed_log::run(const sync_job& job) const {
  if (job.from.era != job.era)
    return load_snapshot(job);
  synced out;
  out.reached = job.from;
  if (!job.entries.empty()) {
    octet_writer content;
    for (const auto& entry : job.entries)
      content.part(replica::encode(entry), 4);
    stored_record record{job.from.index + 1, {}};
    CUSTOS_TRY(record.content, seal(record_context(job.from), content.view()));
    const auto next = position_after(job.from, record.content, job.entries.size());
    CUSTOS_TRY(out.appended, store_->append(job.era, head_at(job.from), record, head_at(next)));
    if (out.appended) {
      out.entries = job.entries;
      out.reached = next;
      return out;
    }
  }
  CUSTOS_TRY(out.page, store_->read(job.era, job.from.index + 1));
  const auto records = std::exchange(out.page.records, {});
  const bool continues = !records.empty() && records.front().index == job.from.index + 1;
  if (!continues && out.page.snapshot_index > job.from.index)
    return load_snapshot(job);
  out.page.has_more = out.page.has_more && continues;
  for (const auto& record : records)
    CUSTOS_CHECK(follow(record, out));
  CUSTOS_CHECK(check_head(out.page, out.reached));
  if (job.checks_writing)
    if (const auto writable = store_->check_writable(); !writable)
      out.write_failure = writable.failure();
  return out;
}

result<leased> sealed_log::run(const lease_job& job) const {
  if (job.holder == 0) {
    CUSTOS_CHECK(store_->release_lease());
    return leased();
  }
  CUSTOS_TRY(const auto term, store_->hold_lease(job.era, job.holder));
  return leased{term};
}

result<snapshot_saved> sealed_log::run(const snapshot_job& job) const {
  octet_writer content;
  position_parts(content, job.at);
  content.part(replica::encode(job.state.at), 4).octets(*job.state.data);
  CUSTOS_TRY(const auto sealed, seal(snapshot_context(job.at.era), content.take()));
  CUSTOS_CHECK(store_->save_snapshot(job.at.era, job.at.index, sealed));
  return snapshot_saved();
}

store_outcome sealed_log::perform(const store_job& job) const {
  return std::visit([this](const auto& one) { return store_outcome(run(one)); }, job);
}

} // namespace custos::cluster
