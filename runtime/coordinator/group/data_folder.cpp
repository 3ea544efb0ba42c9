#include "runtime/coordinator/group/data_folder.hpp"

#include "adapters/crypto/undated.hpp"
#include "adapters/files/files.hpp"
#include "adapters/rocksdb/data_format.hpp"
#include "cluster/group/shared_state.hpp"
#include "cluster/log/replicated_log.hpp"
#include "cluster/replica/raft_store.hpp"

namespace custos::runtime {

namespace fs = std::filesystem;

namespace {

constexpr std::array single_store_names{"db", "tasks"};
constexpr const char* group_ca_key = "group/ca-key";
constexpr const char* group_ca_certificate = "group/ca";

result<void> checked(const fs::path& path, std::error_code failed) {
  if (failed)
    return field_error(errc::storage_failure, path, failed.message());
  return {};
}

result<void> remove_store(const fs::path& folder) {
  std::error_code failed;
  fs::remove_all(folder, failed);
  return checked(folder, failed);
}

/// Creates a store with this content, under its name only when it is complete.
result<void> create_store(const fs::path& folder, const rocksdb::write_batch& content,
                          const std::function<result<void>()>& before_naming) {
  const fs::path unfinished = folder.string() + std::string(files::replacement_suffix);
  CUSTOS_CHECK(remove_store(unfinished));
  {
    CUSTOS_TRY(const auto store, rocksdb::open_store(unfinished, {.create = true}));
    if (!content.empty())
      CUSTOS_CHECK(store->write(content));
  }
  CUSTOS_CHECK(files::sync_folder(unfinished));
  CUSTOS_CHECK(before_naming());
  std::error_code failed;
  fs::rename(unfinished, folder, failed);
  CUSTOS_CHECK(checked(folder, failed));
  return files::sync_folder(folder.parent_path());
}

result<void> add_group_keys(rocksdb::write_batch& batch, const group_keys& keys,
                            const cluster::key_vault& vault) {
  CUSTOS_TRY(const auto stored, vault.encode(keys.ca_key));
  batch.put(group_ca_key, to_bytes(stored.reveal_secret()));
  batch.put(group_ca_certificate, keys.ca.der());
  return {};
}

result<void> create_group_store(const fs::path& data_dir, rocksdb::write_batch content,
                                const group_keys& keys, const cluster::key_vault& vault) {
  CUSTOS_CHECK(add_group_keys(content, keys, vault));
  // The format keeps an earlier release from starting with an empty inventory.
  return create_store(data_dir / "group", content, [&] {
    const auto format = std::to_string(rocksdb::data_format_of_group) + "\n";
    return files::replace_file(data_dir / "format", as_bytes(format), 0644);
  });
}

/// An entry may have been acknowledged elsewhere even if this member has not seen it committed.
result<raft::log_index> apply_whole_log(rocksdb::kv_store& store) {
  CUSTOS_TRY(const auto found, cluster::replica::load_replica(store));
  CUSTOS_TRY(auto head, cluster::group::load_head(store));
  if (head.applied == 0)
    return make_error(errc::not_found, "this coordinator has never received the group's data. Run "
                                       "this command on another one");
  rocksdb::write_batch batch;
  for (; head.applied < found.base.index + found.entries.size(); ++head.applied)
    if (const auto& command = found.entries[head.applied - found.base.index].command;
        command && !cluster::is_closing_command(*command))
      CUSTOS_CHECK(cluster::group::apply_command(head, head.applied + 1, *command, batch));
  cluster::group::add_head(batch, head);
  CUSTOS_CHECK(store.write(batch));
  return head.applied;
}

} // namespace

std::string group_keys::group_id() const {
  return crypto::hex(ca.fingerprint()).substr(0, 32);
}

result<group_keys> generate_group_keys() {
  group_keys out;
  CUSTOS_TRY(out.ca_key, crypto::generate_p256());
  auto request = crypto::undated_request();
  request.common_name = "Custos coordinators";
  request.is_ca = true;
  CUSTOS_TRY(out.ca, crypto::issue_certificate(request, out.ca_key, out.ca_key, nullptr));
  return out;
}

std::string shared_prefix_of(const char* store_name) {
  return std::string(cluster::group::state_prefix) + store_name + "/";
}

result<void> prepare_data_folder(const fs::path& data_dir) {
  CUSTOS_CHECK(rocksdb::check_data_format(data_dir, rocksdb::data_format_of_group));
  auto failed = files::make_folders(data_dir);
  if (!failed)
    fs::permissions(data_dir, fs::perms::owner_all, failed);
  return checked("--data-dir", failed);
}

bool belongs_to_group(const fs::path& data_dir) {
  std::error_code unreadable;
  return fs::exists(data_dir / "group", unreadable);
}

result<std::shared_ptr<rocksdb::kv_store>> open_single_store(const fs::path& data_dir,
                                                             const char* name) {
  return rocksdb::open_store(data_dir / name, {.create = true, .heals = true});
}

result<std::shared_ptr<rocksdb::kv_store>> open_group_store(const fs::path& data_dir) {
  return rocksdb::open_store(data_dir / "group");
}

result<void> store_group_keys(rocksdb::kv_store& store, const group_keys& keys,
                              const cluster::key_vault& vault) {
  rocksdb::write_batch batch;
  CUSTOS_CHECK(add_group_keys(batch, keys, vault));
  return store.write(batch);
}

result<group_keys> load_group_keys(const rocksdb::kv_store& store,
                                   const cluster::key_vault& vault) {
  CUSTOS_TRY(auto key, store.get(group_ca_key));
  CUSTOS_TRY(const auto certificate, store.get(group_ca_certificate));
  if (!key || !certificate)
    return make_error(errc::corrupted, "the store group/ lacks the keys of the group");
  auto read = vault.decode(*key);
  crypto::wipe(key->data(), key->size());
  group_keys out;
  CUSTOS_TRY(out.ca_key, std::move(read));
  CUSTOS_TRY(out.ca, crypto::certificate_from_der(*certificate));
  return out;
}

result<void> found_group(const fs::path& data_dir, const cluster::group::roster_entry& own,
                         const cluster::key_vault& vault) {
  rocksdb::write_batch content;
  for (const auto* const name : single_store_names) {
    CUSTOS_TRY(const auto store, open_single_store(data_dir, name));
    CUSTOS_CHECK(store->visit("", [&](std::string_view key, byte_view value) {
      content.put(shared_prefix_of(name) + std::string(key), to_bytes(value));
      return result<void>();
    }));
  }
  cluster::group::add_head(content, {});
  cluster::replica::add_first_replica(content, cluster::group::write_roster_entry(own));
  CUSTOS_TRY(const auto keys, generate_group_keys());
  CUSTOS_CHECK(create_group_store(data_dir, std::move(content), keys, vault));
  for (const std::string name : single_store_names) {
    const auto original = data_dir / (name + ".format-1");
    CUSTOS_CHECK(remove_store(original));
    std::error_code failed;
    fs::rename(data_dir / name, original, failed);
    CUSTOS_CHECK(checked(original, failed));
  }
  return {};
}

result<void> enter_group(const fs::path& data_dir, const group_keys& keys, raft::replica_id self,
                         const raft::membership& members, const cluster::key_vault& vault) {
  rocksdb::write_batch content;
  cluster::replica::add_joining_replica(content, self, members);
  return create_group_store(data_dir, std::move(content), keys, vault);
}

result<raft::log_index> leave_group(const fs::path& data_dir) {
  CUSTOS_TRY(auto group, open_group_store(data_dir));
  CUSTOS_TRY(const auto last, apply_whole_log(*group));
  for (const auto* const name : single_store_names) {
    const auto prefix = shared_prefix_of(name);
    rocksdb::write_batch content;
    CUSTOS_CHECK(group->visit(prefix, [&](std::string_view key, byte_view value) {
      content.put(std::string(key.substr(prefix.size())), to_bytes(value));
      return result<void>();
    }));
    // A store of that name is left over from an interrupted conversion.
    CUSTOS_CHECK(
        create_store(data_dir / name, content, [&] { return remove_store(data_dir / name); }));
  }
  group.reset();
  const auto former = data_dir / "group.former";
  CUSTOS_CHECK(remove_store(former));
  std::error_code failed;
  fs::rename(data_dir / "group", former, failed);
  CUSTOS_CHECK(checked(former, failed));
  CUSTOS_CHECK(files::sync_folder(data_dir));
  CUSTOS_CHECK(remove_store(data_dir / "format"));
  CUSTOS_CHECK(remove_store(former));
  return last;
}

} // namespace custos::runtime
