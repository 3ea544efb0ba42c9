#include "cluster/log/etcd_store.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/octets/octets.hpp"

namespace custos::cluster {

namespace {

using etcd::erase_range;
using etcd::get_range;
using etcd::put_value;

/// etcd refuses requests above 1.5 MiB, and gRPC limits the size of a page.
constexpr std::size_t etcd_value_bytes_max = 256U << 10U;
constexpr std::int64_t records_per_read = 64;
constexpr std::size_t page_bytes_usual = 16U << 20U;
constexpr std::size_t etcd_record_bytes_max = 20U << 20U;
constexpr std::size_t stored_snapshot_bytes_max = 513U << 20U;

std::string key_digits(std::uint64_t number) {
  return crypto::hex(encode_number<8>(number));
}

/// Returns the first key after all keys that begin with `folder`, which ends in a slash.
std::string end_of_folder(std::string folder) {
  ++folder.back();
  return folder;
}

/// Names the keys that hold content which is too large for one value.
struct split_content {
  std::uint64_t index = 0;
  std::uint64_t size = 0;
  std::uint64_t id = 0; ///< This is random, so that two writers never mix their parts.

  [[nodiscard]] bytes encoded() const {
    octet_writer out;
    out(true, index, size, id);
    return out.take();
  }
  [[nodiscard]] std::string part_key(const std::string& folder, std::size_t offset) const {
    return folder + key_digits(index) + "/" + key_digits(id) + "/" + key_digits(offset);
  }
};

result<split_content> read_split_content(byte_view value) {
  split_content out;
  bool is_split = false;
  octet_reader in(value, "a value in etcd");
  in(is_split, out.index, out.size, out.id);
  in.check(is_split, "a list of parts");
  CUSTOS_CHECK(in.finish());
  return out;
}

const etcd::key_value* only_value(const etcd::range_reply& range) {
  return range.found.empty() ? nullptr : &range.found.front();
}

class etcd_store final : public log_store {
public:
  etcd_store(etcd::client_options options, std::string prefix)
      : etcd_(std::move(options)), prefix_(std::move(prefix)) {}

  result<stored_page> read(std::uint64_t era, std::uint64_t index) override {
    const auto records = key(era, "record/");
    const get_range wanted{records + key_digits(index), end_of_folder(records), records_per_read};
    CUSTOS_TRY(const auto reply,
               etcd_.run({{},
                          {get_range{key(era, "head")}, get_range{key(era, "leader")},
                           get_range{key(era, "snapshot")}, wanted}}));
    etcd_.watch({key(era, "head"), key(era, "leader0")});
    stored_page out;
    if (const auto* const head = only_value(reply.ranges[0]))
      out.head = head->value;
    if (const auto* const leader = only_value(reply.ranges[1])) {
      out.holder = decode_number(leader->value);
      out.holder_term = static_cast<std::uint64_t>(leader->created);
    }
    if (const auto* const snapshot = only_value(reply.ranges[2])) {
      CUSTOS_TRY(const auto parts, read_split_content(snapshot->value));
      out.snapshot_index = parts.index;
      out.snapshot_bytes = parts.size;
    }
    holder_seen_ = out.holder;
    CUSTOS_CHECK(add_records(era, reply.ranges[3], out));
    return out;
  }

  result<bool> append(std::uint64_t era, byte_view expected, const stored_record& record,
                      byte_view head) override {
    bytes value;
    if (record.content.size() < etcd_value_bytes_max) {
      value = octet_writer().number(0, 1).octets(record.content).take();
    } else {
      CUSTOS_TRY(value, write_parts(key(era, "part/"), record.index, record.content));
    }
    const put_value entry{key(era, "record/") + key_digits(record.index), value};
    CUSTOS_TRY(const auto reply, etcd_.run({etcd::condition{key(era, "head"), expected},
                                            {entry, put_value{key(era, "head"), head}}}));
    return reply.succeeded;
  }

  bool take_change() override { return etcd_.take_change(); }

  result<void> save_snapshot(std::uint64_t era, std::uint64_t index, byte_view content) override {
    CUSTOS_TRY(const auto before, get(key(era, "snapshot")));
    split_content previous;
    if (!before.empty()) {
      CUSTOS_TRY(previous, read_split_content(before));
    }
    if (previous.index >= index)
      return {};
    CUSTOS_TRY(const auto value, write_parts(key(era, "image/"), index, content));
    const auto below = [&](const char* folder, std::uint64_t end) {
      return erase_range{key(era, folder), key(era, folder) + key_digits(end)};
    };
    // If another member was faster, the next snapshot deletes these parts.
    CUSTOS_CHECK(
        etcd_.run({etcd::condition{key(era, "snapshot"), before},
                   {put_value{key(era, "snapshot"), value}, below("image/", index),
                    below("record/", previous.index + 1), below("part/", previous.index + 1)}}));
    return {};
  }

  result<bytes> load_snapshot(std::uint64_t era) override {
    CUSTOS_TRY(const auto value, get(key(era, "snapshot")));
    if (value.empty())
      return make_error(errc::not_found, "etcd has no snapshot under " + key(era, "") + " yet");
    return read_parts(key(era, "image/"), value, stored_snapshot_bytes_max);
  }

  result<std::uint64_t> hold_lease(std::uint64_t era, std::uint64_t holder) override {
    CUSTOS_CHECK(keep_lease_alive());
    const auto leader = key(era, "leader");
    if (term_ != 0 && held_key_ == leader && holder_seen_ == holder)
      return term_;
    term_ = 0;
    const auto value = encode_number<8>(holder);
    const std::vector<etcd::operation> take{put_value{leader, value, lease_}, get_range{leader}};
    CUSTOS_TRY(auto reply, etcd_.run({etcd::condition{leader, {}}, take}));
    if (!reply.succeeded) { // An earlier process of this member may have held it.
      CUSTOS_TRY(reply, etcd_.run({etcd::condition{leader, value}, take}));
    }
    if (const auto* const taken = reply.succeeded ? only_value(reply.ranges.front()) : nullptr) {
      term_ = static_cast<std::uint64_t>(taken->created);
      held_key_ = leader;
      holder_seen_ = holder;
    }
    return term_;
  }

  result<void> release_lease() override {
    term_ = 0;
    const auto lease = std::exchange(lease_, 0);
    return lease == 0 ? result<void>() : etcd_.revoke_lease(lease);
  }

  result<void> check_unused(std::uint64_t era) override {
    const auto folder = key(era, "");
    const etcd::transaction any{{}, {get_range{folder, end_of_folder(folder), 1}}};
    auto reply = etcd_.run(any);
    for (std::size_t tried = 0; !reply && tried < etcd_.member_count(); ++tried)
      reply = etcd_.run(any);
    CUSTOS_CHECK(reply);
    if (reply->ranges.front().found.empty())
      return check_first_write();
    return make_error(errc::already_exists,
                      "etcd has keys under " + folder +
                          " already, perhaps from the site of which this one is a restored backup. "
                          "Set another etcd-prefix, or delete them if nothing uses them");
  }

  /// etcd checks its quota and the user's rights for the whole transaction, even for a branch that
  /// does not run. This one never runs, so etcd's history does not grow.
  result<void> check_writable() override {
    const auto probe = prefix_ + "/probe/key";
    CUSTOS_CHECK(etcd_.run(
        {etcd::condition{probe, as_bytes("never")}, {put_value{probe, as_bytes("test")}}}));
    return {};
  }

  void close() override { etcd_.close(); }

private:
  /// etcd grants reading and writing separately, and a full one still answers reads.
  result<void> check_first_write() {
    const auto written = check_writable();
    if (written)
      return {};
    return make_error(written.failure().code == errc::unavailable ? errc::unavailable
                                                                  : errc::invalid_argument,
                      "writing to " + prefix_ + " in etcd failed: " + written.failure().message +
                          ". Give the user the right to write there, or make room in etcd");
  }

  [[nodiscard]] std::string key(std::uint64_t era, const char* name) const {
    return prefix_ + "/" + std::to_string(era) + "/" + name;
  }

  /// Returns no bytes if the key does not exist.
  result<bytes> get(std::string name) {
    CUSTOS_TRY(const auto reply, etcd_.run({{}, {get_range{std::move(name)}}}));
    const auto* const found = only_value(reply.ranges.front());
    return found == nullptr ? bytes() : found->value;
  }

  result<void> add_records(std::uint64_t era, const etcd::range_reply& range, stored_page& page) {
    const auto folder_size = key(era, "record/").size();
    std::size_t total = 0;
    page.has_more = range.has_more;
    for (const auto& one : range.found) {
      if (total > page_bytes_usual) {
        page.has_more = true;
        break;
      }
      const auto digits = crypto::from_hex(one.key.substr(std::min(folder_size, one.key.size())));
      if (!digits || one.value.empty())
        return make_error(errc::corrupted, "etcd has a key among the records that is not ours");
      stored_record record{decode_number(*digits), to_bytes(byte_view(one.value).subspan(1))};
      if (one.value.front() != 0) {
        CUSTOS_TRY(record.content, read_parts(key(era, "part/"), one.value, etcd_record_bytes_max));
      }
      total += record.content.size();
      page.records.push_back(std::move(record));
    }
    return {};
  }

  /// Stores the content under `folder`, and returns the value that names its parts.
  result<bytes> write_parts(const std::string& folder, std::uint64_t index, byte_view content) {
    const split_content parts{index, content.size(), decode_number(crypto::random_bytes(8))};
    for (std::size_t at = 0; at < content.size(); at += etcd_value_bytes_max) {
      const auto part = content.subspan(at, std::min(etcd_value_bytes_max, content.size() - at));
      CUSTOS_CHECK(etcd_.run({{}, {put_value{parts.part_key(folder, at), part}}}));
    }
    return parts.encoded();
  }

  result<bytes> read_parts(const std::string& folder, byte_view value, std::size_t bytes_max) {
    CUSTOS_TRY(const auto parts, read_split_content(value));
    if (parts.size > bytes_max)
      return make_error(errc::too_large, "etcd has " + std::to_string(parts.size) +
                                             " bytes under " + folder + ", which we never write");
    bytes out;
    while (out.size() < parts.size) {
      const auto name = parts.part_key(folder, out.size());
      CUSTOS_TRY(const auto part, get(name));
      if (part.empty())
        return make_error(errc::unavailable, "etcd lacks the key " + name);
      out.insert(out.end(), part.begin(), part.end());
    }
    return out;
  }

  result<void> keep_lease_alive() {
    if (lease_ != 0) {
      CUSTOS_TRY(const auto renewed, etcd_.renew_lease(lease_));
      if (renewed.life_s > 0)
        return {};
    }
    term_ = 0;
    CUSTOS_TRY(const auto granted, etcd_.grant_lease(lease_life_ms / 1000));
    lease_ = granted.id;
    return {};
  }

  etcd::client etcd_;
  const std::string prefix_;
  std::atomic<std::uint64_t> holder_seen_ = 0;
  // Only the calls about the lease use the members below.
  std::int64_t lease_ = 0;
  std::uint64_t term_ = 0;
  std::string held_key_;
};

} // namespace

std::shared_ptr<log_store> make_etcd_store(etcd::client_options options, std::string prefix) {
  return std::make_shared<etcd_store>(std::move(options), std::move(prefix));
}

} // namespace custos::cluster
