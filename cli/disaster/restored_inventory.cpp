#include "cli/disaster/restored_inventory.hpp"

#include "actors/coordinator/inventory/inventory.hpp"
#include "actors/coordinator/people/accounts.hpp"
#include "actors/coordinator/people/administrators.hpp"
#include "actors/coordinator/servers/site_history.hpp"
#include "adapters/crypto/succession.hpp"
#include "adapters/http/http.hpp"
#include "adapters/text/strings.hpp"
#include "cluster/store/bootstrap.hpp"

#include <sstream>

namespace custos::cli {

namespace {

bool is_node_of(const coordinator::member& node, const cluster::cluster_keys& keys) {
  const auto anchors = crypto::certificates_from_pem(as_bytes(node.certificate));
  return anchors &&
         std::ranges::any_of(crypto::follow_links(*anchors, keys.ca_links), [&](const auto& one) {
           return one.spki_der() == keys.ca_certificate.spki_der();
         });
}

result<std::string> find_or_add_cluster(coordinator::inventory& known,
                                        const cluster::cluster_keys& keys, std::int64_t now) {
  const auto all = known.clusters();
  for (const auto& cluster : all)
    if (cluster.type == coordinator::cluster_type::trust_authority &&
        (cluster.own_id == keys.cluster_id ||
         std::ranges::any_of(known.members(cluster.id),
                             [&](const auto& m) { return is_node_of(m, keys); })))
      return cluster.id;
  if (!all.empty())
    return field_error(errc::invalid_argument, "--coordinator-backup",
                       "that coordinator does not manage " + keys.cluster_name +
                           ". Name another backup");
  const auto id = is_object_name(keys.cluster_name) ? keys.cluster_name : "restored";
  CUSTOS_CHECK(known.add_cluster({id, coordinator::cluster_type::trust_authority}));
  CUSTOS_CHECK(known.add_cluster({"fleet", coordinator::cluster_type::trusted}));
  coordinator::desired_services following;
  following.follows = id;
  CUSTOS_CHECK(known.set_desired("fleet", following, now));
  return id;
}

/// A host that has been off since before the last restore knows only the names from that time.
result<void> merge_former_names(rocksdb::kv_store& store, std::vector<std::string>& names) {
  constexpr std::size_t merged_names_max = 12;
  std::set<std::string> all(names.begin(), names.end());
  CUSTOS_TRY(const auto stored, store.get(coordinator::former_names_key));
  std::istringstream earlier(stored ? std::string(as_text(*stored)) : "");
  for (std::string name; all.size() < merged_names_max && earlier >> name;)
    all.insert(name);
  names.assign(all.begin(), all.end());
  rocksdb::write_batch batch;
  batch.put(coordinator::former_names_key, text::joined(names, " "));
  return store.write(batch);
}

/// The recovery secret is still on the disks of the lost servers, and a new one may take their
/// name.
void mark_secret_as_lost(coordinator::recovery_setting& setting) {
  constexpr std::string_view mark = "the lost ";
  for (const auto& server : std::exchange(setting.secret_on, {}))
    setting.secret_on.insert(server.starts_with(mark) ? server : std::string(mark) + server);
  setting.former_secret_on.clear();
}

result<std::shared_ptr<rocksdb::kv_store>>
store_with(const std::vector<rocksdb::kv_entry>& entries) {
  std::shared_ptr<rocksdb::kv_store> out = rocksdb::make_memory_store();
  for (const auto& entry : entries) {
    rocksdb::write_batch one;
    one.put(entry.key, entry.value);
    CUSTOS_CHECK(out->write(one));
  }
  return out;
}

} // namespace

result<std::vector<std::string>> node_urls_in(const std::vector<rocksdb::kv_entry>& entries) {
  CUSTOS_TRY(const auto store, store_with(entries));
  CUSTOS_TRY(const auto known, coordinator::inventory::open(store));
  std::vector<std::string> out;
  for (const auto& cluster : known->clusters())
    if (cluster.type == coordinator::cluster_type::trust_authority)
      for (const auto& node : known->members(cluster.id))
        out.push_back(node.url);
  return out;
}

result<backed_up_accounts> accounts_in(const std::vector<rocksdb::kv_entry>& entries,
                                       const std::string& created) {
  CUSTOS_TRY(const auto store, store_with(entries));
  CUSTOS_TRY(const auto known, coordinator::inventory::open(store));
  CUSTOS_TRY(const auto users, coordinator::accounts::open(store));
  backed_up_accounts out{created, {}, known->recovery().sign_in};
  for (const auto& user : users->users())
    out.users_created[user.name] = user.created;
  return out;
}

result<void> trust_restored_node(std::vector<rocksdb::kv_entry>& entries,
                                 const std::string& cluster, const std::string& ca_pem) {
  CUSTOS_TRY(const auto store, store_with(entries));
  CUSTOS_TRY(const auto known, coordinator::inventory::open(store));
  for (auto node : known->members(cluster)) {
    node.certificate = ca_pem;
    CUSTOS_CHECK(known->change_member(node));
  }
  CUSTOS_TRY(entries, store->scan(""));
  return {};
}

result<std::string> leave_backups_to_site(std::vector<rocksdb::kv_entry>& entries) {
  CUSTOS_TRY(const auto store, store_with(entries));
  CUSTOS_TRY(const auto known, coordinator::inventory::open(store));
  auto url = known->recovery().destination;
  CUSTOS_CHECK(known->change_recovery([](auto& setting) {
    setting.destination.clear();
    setting.sealed_destination.clear();
    setting.last_copy = 0;
    setting.secret_on.clear();
  }));
  CUSTOS_TRY(entries, store->scan(""));
  return url;
}

result<restored_inventory> adapt_inventory(const std::vector<rocksdb::kv_entry>& entries,
                                           const cluster::cluster_keys& keys,
                                           const restored_node& node, const repeated_changes& later,
                                           std::int64_t now) {
  CUSTOS_TRY(const auto store, store_with(entries));
  CUSTOS_TRY(const auto known, coordinator::inventory::open(store));
  restored_inventory out;
  CUSTOS_TRY(out.cluster, find_or_add_cluster(*known, keys, now));
  if (const auto issuer = http::parse_url(keys.issuer))
    out.old_names.push_back(issuer->host);
  for (const auto& old : known->members(out.cluster)) {
    CUSTOS_TRY(const auto url, http::parse_url(old.url));
    out.old_names.push_back(url.host);
    out.old_urls.push_back(old.url);
    CUSTOS_CHECK(known->remove_member(out.cluster, old.id));
  }
  if (out.old_urls.empty())
    out.old_urls.push_back(keys.issuer);
  for (const auto type : {coordinator::service_type::attestation, coordinator::service_type::kms})
    for (const auto& service : known->services(type))
      if (service.trust_authority_cluster == out.cluster)
        out.old_names.push_back(service.hostname);
  CUSTOS_CHECK(known->add_member({node.name, out.cluster, node.url, node.ca_pem}));
  for (const auto& [cluster, host] : later.removed_hosts)
    if (known->cluster(cluster, coordinator::cluster_type::trusted) &&
        std::ranges::contains(known->members(cluster), host, &coordinator::member::id))
      CUSTOS_CHECK(known->remove_member(cluster, host));
  CUSTOS_CHECK(known->change_id()); // Hosts may have later revisions than the backup.
  CUSTOS_CHECK(known->change_recovery(mark_secret_as_lost));
  if (later.ends_sign_in)
    CUSTOS_CHECK(known->change_recovery([](auto& setting) {
      setting.sign_in = {};
      setting.sealed_client_secret.clear();
    }));
  CUSTOS_TRY(const auto callers,
             coordinator::administrators::open(
                 store, {{std::string(cluster::first_administrator), role::administrator}}));
  for (const auto& name : later.removed_principals)
    CUSTOS_CHECK(callers->take(name, now));
  for (const auto& one : later.withdrawals)
    CUSTOS_CHECK(callers->withdraw(one));
  CUSTOS_TRY(const auto users, coordinator::accounts::open(store));
  for (const auto& name : later.removed_users)
    if (users->user(name))
      CUSTOS_CHECK(users->remove(name));
  for (const auto* const names : {&later.removed_principals, &later.replaced_passwords})
    for (const auto& name : *names)
      if (const auto user = users->user(name); user && user->has_login)
        CUSTOS_CHECK(users->remove(name));
  CUSTOS_CHECK(merge_former_names(*store, out.old_names));
  CUSTOS_TRY(out.entries, store->scan(""));
  return out;
}

} // namespace custos::cli
