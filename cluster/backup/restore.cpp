#include "cluster/backup/restore.hpp"

#include "cluster/store/era_file.hpp"
#include "cluster/store/node_store.hpp"
#include "cluster/store/register_place.hpp"
#include "cluster/store/start_note.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"

namespace custos::backup {

namespace {

constexpr std::size_t cluster_id_bytes = 16;

/// The same configuration at the beginning of a log: what the old log had done is not of this one.
result<cluster::config_state> without_log(const cluster::config_state& state) {
  cluster::config_state_loader loader;
  for (auto kind = object_kind::tpm_ca; kind <= last_object_kind;
       kind = static_cast<object_kind>(static_cast<unsigned>(kind) + 1))
    for (const auto& object : state.all(kind))
      CUSTOS_CHECK(loader.add_object(kind, object->name, object->document));
  return loader.finish({state.revision(), state.fingerprint(), 0, std::nullopt});
}

/// Adds the entries that the store lacks. Any that it has are newer than the backup.
result<void> restore_register(const std::filesystem::path& data_dir, std::string_view lines) {
  constexpr std::size_t batch_entries = 1000;
  CUSTOS_TRY(const auto store,
             rocksdb::open_store(data_dir / cluster::records_folder_name, {true, true}));
  while (!lines.empty()) {
    rocksdb::write_batch batch;
    for (std::size_t i = 0; i < batch_entries && !lines.empty(); ++i) {
      const auto line = lines.substr(0, lines.find('\n'));
      lines.remove_prefix(std::min(lines.size(), line.size() + 1));
      CUSTOS_TRY(const auto entry, json::parse_any(line));
      const auto key =
          std::string(cluster::register_store_prefix) +
          protocol::decode<keyprovider::register_entry>(json::object_in(entry)).position();
      CUSTOS_TRY(const auto known, store->get(key));
      if (!known)
        batch.put(key, line);
    }
    if (!batch.empty())
      CUSTOS_CHECK(store->write(batch));
  }
  return {};
}

} // namespace

result<cluster::cluster_keys> restore_cluster(const restore_options& options,
                                              const cluster_content& content) {
  CUSTOS_CHECK(cluster::check_node_request(options.node));
  auto keys = content.keys;
  keys.cluster_id = crypto::hex(crypto::random_bytes(cluster_id_bytes));
  CUSTOS_TRY(const auto identity, cluster::make_node_identity(keys, options.node));
  CUSTOS_TRY(const auto state, without_log(content.state));
  CUSTOS_TRY(const auto address,
             cluster::replica::parse_link_address(cluster::cluster_address_of(options.node)));
  cluster::new_node node{keys, content.data_keys, identity, &state, address};
  node.before_naming = [&]() -> result<void> {
    if (!content.key_register.empty())
      CUSTOS_CHECK(restore_register(options.data_dir, content.key_register));
    CUSTOS_CHECK(cluster::begin_era(options.data_dir, keys, options.era));
    return cluster::leave_start_note(options.data_dir, keys.cluster_id, "cluster.restore",
                                     "from a backup of cluster " + content.keys.cluster_id,
                                     options.records);
  };
  CUSTOS_CHECK(cluster::create_node_store(options.data_dir, node, options.node_key));
  return keys;
}

} // namespace custos::backup
