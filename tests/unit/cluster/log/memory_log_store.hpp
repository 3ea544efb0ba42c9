#pragma once
// A log_store in memory with the rules of etcd. A test may change its content as it likes.

#include "cluster/log/sealed_log.hpp"

#include <map>

namespace custos::cluster::test {

struct stored_era {
  bytes head;
  std::map<std::uint64_t, bytes> records;
  std::uint64_t snapshot_index = 0;
  bytes snapshot;
  std::uint64_t holder = 0;
  std::uint64_t holder_term = 0;
  raft::milliseconds held_until = 0;
};

struct store_content {
  std::map<std::uint64_t, stored_era> eras;
  std::uint64_t changes = 0;
};

/// One member's connection to the content. The content and the clock must outlive it.
class memory_log_store final : public log_store {
public:
  memory_log_store(store_content& content, const raft::milliseconds& now)
      : content_(content), now_(now) {}

  bool is_cut_off = false;
  bool notifies = true;
  std::size_t records_read = 0;

  result<stored_page> read(std::uint64_t era, std::uint64_t index) override {
    constexpr std::size_t page_records = 8;
    CUSTOS_CHECK(reach());
    const auto& log = content_.eras[era];
    stored_page out{log.head, {}, false, log.snapshot_index, log.snapshot.size(), 0, 0};
    auto at = log.records.lower_bound(index);
    for (; at != log.records.end() && out.records.size() < page_records; ++at)
      out.records.push_back({at->first, at->second});
    records_read += out.records.size();
    out.has_more = at != log.records.end();
    if (now_ < log.held_until) {
      out.holder = log.holder;
      out.holder_term = log.holder_term;
    }
    return out;
  }

  result<bool> append(std::uint64_t era, byte_view expected, const stored_record& record,
                      byte_view head) override {
    CUSTOS_CHECK(reach());
    auto& log = content_.eras[era];
    if (log.head != to_bytes(expected))
      return false;
    log.records[record.index] = record.content;
    log.head = to_bytes(head);
    ++content_.changes;
    return true;
  }

  bool take_change() override {
    return notifies && std::exchange(seen_, content_.changes) != content_.changes;
  }

  result<void> save_snapshot(std::uint64_t era, std::uint64_t index, byte_view content) override {
    CUSTOS_CHECK(reach());
    auto& log = content_.eras[era];
    if (index <= log.snapshot_index)
      return {};
    log.records.erase(log.records.begin(), log.records.upper_bound(log.snapshot_index));
    log.snapshot_index = index;
    log.snapshot = to_bytes(content);
    return {};
  }

  result<bytes> load_snapshot(std::uint64_t era) override {
    CUSTOS_CHECK(reach());
    if (content_.eras[era].snapshot.empty())
      return make_error(errc::not_found, "there is no snapshot");
    return content_.eras[era].snapshot;
  }

  result<std::uint64_t> hold_lease(std::uint64_t era, std::uint64_t holder) override {
    CUSTOS_CHECK(reach());
    auto& log = content_.eras[era];
    if (now_ < log.held_until && log.holder != holder)
      return std::uint64_t{0};
    if (now_ >= log.held_until)
      log.holder_term = ++content_.changes;
    log.holder = holder_ = holder;
    log.held_until = now_ + lease_life_ms;
    return log.holder_term;
  }

  result<void> release_lease() override {
    CUSTOS_CHECK(reach());
    for (auto& [era, log] : content_.eras)
      if (log.holder == holder_)
        log.held_until = 0;
    ++content_.changes;
    return {};
  }

  result<void> check_writable() override { return reach(); }
  result<void> check_unused(std::uint64_t) override { return reach(); }
  void close() override { is_cut_off = true; }

private:
  [[nodiscard]] result<void> reach() const {
    return is_cut_off ? result<void>(make_error(errc::unavailable, "etcd does not answer"))
                      : result<void>();
  }

  store_content& content_;
  const raft::milliseconds& now_;
  std::uint64_t seen_ = 0;
  std::uint64_t holder_ = 0;
};

inline sealed_log sealed_with_test_key(std::shared_ptr<log_store> store, std::uint8_t fill = 7) {
  return {std::move(store), crypto::secret_bytes(bytes(32, fill))};
}

} // namespace custos::cluster::test
