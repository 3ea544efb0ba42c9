#include "cluster/store/node_store.hpp"

#include "adapters/files/files.hpp"
#include "adapters/files/secret_file.hpp"
#include "adapters/rocksdb/data_format.hpp"
#include "cluster/config/config_storage.hpp"
#include "cluster/replica/raft_store.hpp"
#include "cluster/store/bootstrap.hpp"

#include <sys/stat.h>
#include <unistd.h>

namespace custos::cluster {

namespace fs = std::filesystem;
using files::disk_error;

namespace {

constexpr std::string_view node_folder = "node";
constexpr std::string_view db_folder = "db";
constexpr std::string_view unfinished_prefix = ".node-";
constexpr std::string_view lock_file = ".node.lock";
constexpr std::string_view format_at = "format";

result<void> make_unfinished(const fs::path& data_dir, files::temporary_folder& folder) {
  if (!folder.make(data_dir / unfinished_prefix))
    return disk_error("making a folder in", data_dir);
  return {};
}

result<void> remove_unfinished(const fs::path& data_dir) {
  std::error_code failed;
  std::vector<fs::path> found;
  for (fs::directory_iterator i(data_dir, failed), end; !failed && i != end; i.increment(failed))
    if (i->path().filename().string().starts_with(unfinished_prefix) && i->is_directory(failed))
      found.push_back(i->path());
  for (const auto& folder : found)
    if (!failed)
      fs::remove_all(folder, failed);
  if (failed)
    return disk_error("cleaning", data_dir, failed.message());
  return {};
}

/// Returns the lock that keeps other processes from making a node in the data directory.
result<files::descriptor> prepare(const fs::path& data_dir, bool replaces) {
  CUSTOS_CHECK(rocksdb::check_data_format(data_dir));
  std::error_code failed;
  const bool made = fs::create_directories(data_dir, failed);
  if (failed)
    return disk_error("making", data_dir, failed.message());
  if (made)
    fs::permissions(data_dir, fs::perms::owner_all, failed);
  if (failed)
    return disk_error("closing", data_dir.string() + " to others", failed.message());
  auto lock = files::open_file(data_dir / lock_file, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
  if (!lock)
    return disk_error("opening", data_dir / lock_file);
  if (!files::try_lock(lock))
    return make_error(errc::unavailable,
                      "another process is making a node in " + data_dir.string());
  if (is_initialized(data_dir) && !replaces)
    return make_error(errc::already_exists, data_dir.string() + " holds a node already");
  if (is_initialized(data_dir))
    CUSTOS_CHECK(check_stopped(data_dir));
  CUSTOS_CHECK(remove_unfinished(data_dir));
  return lock;
}

result<void> fill(const fs::path& folder, const new_node& node, const node_key_request& how) {
  CUSTOS_TRY(const auto under, make_node_key(folder, how));
  rocksdb::write_batch batch;
  batch.put(std::string(format_at), store_format);
  CUSTOS_CHECK(add_keys(batch, node.keys, node.data_keys, node.identity, under));
  if (node.configuration != nullptr) {
    auto first = *node.configuration;
    first.set_applied(raft::bootstrap_base({}).index);
    add_everything(batch, first);
    replica::add_first_replica(batch,
                               write_member_info(member_info_of(node.identity, node.address)));
  } else {
    replica::add_joining_replica(batch, node.replica, node.introduction);
  }
  CUSTOS_TRY(const auto store, rocksdb::open_store(folder / db_folder, {true}));
  return store->write(batch);
}

result<std::shared_ptr<rocksdb::kv_store>> open_database(const fs::path& folder) {
  auto store = rocksdb::open_store(folder / db_folder);
  if (!store && store.failure().code == errc::not_found)
    return make_error(errc::corrupted, folder.string() + ": the store is missing");
  if (!store)
    return store;
  CUSTOS_TRY(const auto format, (*store)->get(format_at));
  if (!format)
    return make_error(errc::corrupted, folder.string() + ": the store names no format");
  if (as_text(*format) != store_format)
    return make_error(errc::unsupported, folder.string() + " has format " +
                                             std::string(as_text(*format)) +
                                             "; this version reads " + std::string(store_format));
  return store;
}

/// The node key that the store names.
result<node_key> open_node_key(const fs::path& folder, const rocksdb::kv_store& store,
                               const node_key_access& access) {
  CUSTOS_TRY(const auto committed, stored_node_key_id(store));
  CUSTOS_CHECK(settle_node_key(folder, committed));
  CUSTOS_TRY(auto key, read_node_key(folder, access));
  if (!key.id.empty() && key.id != committed)
    return field_error(errc::crypto_failure, "node_key",
                       folder.string() + ": node-key.json is not that of the store: it belongs to "
                                         "another node, or to an earlier node key");
  return key;
}

} // namespace

bool is_initialized(const fs::path& data_dir) {
  std::error_code ignored;
  return fs::exists(data_dir / node_folder, ignored);
}

replica::member_info member_info_of(const node_identity& identity,
                                    const replica::link_address& address) {
  replica::member_info out;
  out.name = identity.name;
  out.host = address.host;
  out.port = address.port;
  out.certificates = {identity.certificate.fingerprint()};
  out.public_key = identity.tls_key.spki_der();
  return out;
}

result<void> check_stopped(const fs::path& data_dir) {
  // Opening the store would write to it, and root would leave files that the node cannot read.
  const auto file = files::open_file(data_dir / node_folder / db_folder / "LOCK", O_RDONLY);
  struct flock lock = {};
  lock.l_type = F_WRLCK;
  if (file && ::fcntl(file.get(), F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK)
    return make_error(errc::unavailable,
                      "a node runs in " + data_dir.string() + ": stop it before it is replaced");
  return {};
}

result<void> rehearse_node_store(const fs::path& data_dir, bool replaces,
                                 const node_key_request& how) {
  std::error_code ignored;
  const bool existed = fs::exists(data_dir, ignored);
  auto outcome = [&]() -> result<void> {
    CUSTOS_TRY(const auto lock, prepare(data_dir, replaces));
    files::temporary_folder folder;
    CUSTOS_CHECK(make_unfinished(data_dir, folder));
    CUSTOS_CHECK(make_node_key(folder.path(), how));
    CUSTOS_CHECK(rocksdb::open_store(folder.path() / db_folder, {true}));
    return {};
  }();
  if (!existed && fs::remove(data_dir / lock_file, ignored))
    fs::remove(data_dir, ignored);
  return outcome;
}

result<void> create_node_store(const fs::path& data_dir, const new_node& node,
                               const node_key_request& how) {
  CUSTOS_TRY(const auto lock, prepare(data_dir, node.replaces));
  files::temporary_folder folder;
  CUSTOS_CHECK(make_unfinished(data_dir, folder));
  CUSTOS_CHECK(fill(folder.path(), node, how));
  CUSTOS_CHECK(files::sync_secret_folder(folder.path() / db_folder));
  CUSTOS_CHECK(files::sync_secret_folder(folder.path()));
  CUSTOS_CHECK(node.before_naming());
  const auto target = data_dir / node_folder;
  files::temporary_folder replaced; // The old node moves into this, and is removed with it.
  if (is_initialized(data_dir)) {
    CUSTOS_CHECK(make_unfinished(data_dir, replaced));
    if (::rename(target.c_str(), (replaced.path() / "replaced").c_str()) != 0)
      return disk_error("renaming", target);
  }
  if (!folder.keep_as(target))
    return disk_error("renaming", folder.path());
  return files::sync_secret_folder(data_dir);
}

result<std::shared_ptr<node_store>> node_store::open(const fs::path& data_dir,
                                                     const node_key_access& access) {
  if (!is_initialized(data_dir))
    return make_error(errc::not_found, data_dir.string() +
                                           " holds no node: make the first node of a cluster with "
                                           "\"custos cluster init\" or join one with \"custos "
                                           "cluster join\"");
  CUSTOS_CHECK(rocksdb::check_data_format(data_dir));
  const auto folder = data_dir / node_folder;
  CUSTOS_TRY(auto store, open_database(folder));
  CUSTOS_TRY(auto key, open_node_key(folder, *store, access));
  CUSTOS_TRY(auto loaded, load_keys(*store, key));
  const std::shared_ptr<node_store> out(new node_store);
  out->keys_ = std::make_shared<const cluster_keys>(std::move(loaded.keys));
  out->identity_ = std::move(loaded.identity);
  out->node_key_ = std::move(key);
  out->seals_ = std::make_shared<sealer>(std::move(loaded.data_keys));
  out->store_ = std::move(store);
  return out;
}

result<void> node_store::replace_identity(const node_identity& next) {
  rocksdb::write_batch batch;
  CUSTOS_CHECK(add_identity(batch, next, node_key_));
  CUSTOS_CHECK(store_->write(batch));
  const std::lock_guard guard(identity_mutex_);
  identity_ = next;
  return {};
}

result<void> node_store::replace_keys(cluster_keys next) {
  CUSTOS_TRY(const auto tokens, list_join_tokens(*this, 0));
  for (const auto& [id, expires] : tokens)
    CUSTOS_CHECK(revoke_join_token(*this, id));
  auto self = identity();
  const node_request same{self.name, self.certificate.dns_names(), self.certificate.ip_addresses()};
  CUSTOS_TRY(self.certificate, issue_node_certificate(next, same, self.tls_key));
  rocksdb::write_batch batch;
  CUSTOS_CHECK(add_identity(batch, self, node_key_));
  CUSTOS_CHECK(add_cluster_keys(batch, next, seals_->ring()));
  CUSTOS_CHECK(store_->write(batch));
  keys_ = std::make_shared<const cluster_keys>(std::move(next));
  const std::lock_guard guard(identity_mutex_);
  identity_ = std::move(self);
  return {};
}

namespace {

/// Files that another user makes are files that the node cannot read.
result<void> check_owner(const fs::path& folder) {
  struct stat found {};
  if (::stat(folder.c_str(), &found) != 0)
    return disk_error("looking at", folder);
  if (found.st_uid != ::geteuid())
    return field_error(errc::forbidden, "node_key",
                       folder.string() + " belongs to another user: run this as that user, as with "
                                         "runuser -u custos-node");
  return {};
}

result<void> pass(const node_key_gate& gate, node_key_step step) {
  return gate ? gate(step) : result<void>();
}

} // namespace

result<void> rotate_node_key(const fs::path& data_dir, const node_key_access& present,
                             const node_key_request& next, const node_key_gate& gate) {
  const auto folder = data_dir / node_folder;
  if (is_initialized(data_dir))
    CUSTOS_CHECK(check_owner(folder));
  CUSTOS_TRY(const auto node, node_store::open(data_dir, present));
  CUSTOS_CHECK(pass(gate, node_key_step::make_key));
  const auto beside = next_node_key_folder(folder);
  std::error_code failed;
  fs::create_directory(beside, failed);
  if (failed)
    return disk_error("making", beside, failed.message());
  CUSTOS_TRY(const auto key, make_node_key(beside, next));
  CUSTOS_CHECK(files::sync_secret_folder(folder));
  CUSTOS_CHECK(pass(gate, node_key_step::rewrap));
  rocksdb::write_batch batch;
  CUSTOS_CHECK(add_rewrapped(batch, node->seals()->ring(), node->identity(), key));
  CUSTOS_CHECK(node->store()->write(batch));
  CUSTOS_CHECK(pass(gate, node_key_step::install));
  return settle_node_key(folder, key.id);
}

} // namespace custos::cluster
