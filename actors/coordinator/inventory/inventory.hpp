#pragma once
// What the coordinator knows: clusters, their nodes and hosts, the registries of services, and the
// desired state of each trusted cluster. Stored in RocksDB, one JSON document an object, beside the
// local users (accounts.hpp); no secret is ever in it.
//
// Only the coordinator actor makes changes, which are seen once they are on the disk. Any thread
// may read, from a snapshot.

#include "actors/coordinator/snapshot_cell.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/error.hpp"
#include "messages/object_index.hpp"
#include "messages/protocol/backup_night.hpp"
#include "messages/protocol/sign_in.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace custos::coordinator {

/// A node of a trust authority cluster, or a host of a trusted cluster.
struct member {
  std::string id;
  std::string cluster;
  std::string url;         ///< "https://host:port", or protocol::outbound_url
  std::string certificate; ///< PEM: CA of the node's cluster, or the host's own certificate
};

/// errc::not_found, field "member".
result<member> member_named(const std::vector<member>& members, std::string_view id);

/// One host under two ids: it shows the same certificate of its own, or has the same address below
/// the same CA.
bool is_same_host(const member& a, const member& b);

enum class cluster_type : std::uint8_t { trust_authority = 1, trusted };

struct cluster_info {
  std::string id;
  cluster_type type = cluster_type::trusted;
  std::string own_id{}; ///< of a trust authority cluster, as its nodes told it; empty: not yet
};

enum class service_type : std::uint8_t { attestation = 1, kms };

/// One registered service of a trust authority cluster, as hosts will use it.
struct service_info {
  std::string id;
  service_type type = service_type::attestation;
  std::string hostname;
  std::uint16_t port = 443;
  std::vector<std::string> trusted_ca; ///< PEM
  std::string group;
  std::string trust_authority_cluster;
};

/// What every host of a trusted cluster should use.
struct desired_services {
  std::uint64_t revision = 0;
  std::vector<std::string> attestation; ///< ids of registered services
  std::vector<std::string> kms;
  std::string task{}; ///< that gave it this revision
  /// The hosts use the current nodes of this trust authority cluster. It may be empty.
  std::string follows{};
  /// The coordinator keeps sending the services to hosts with a revision below this one.
  std::uint64_t minimum_revision = 0;
};

/// The site's settings for backups and for signing in.
struct recovery_setting {
  std::string public_key;          ///< PEM. It is empty while daily backups are off.
  std::set<std::string> secret_on; ///< The servers that have the recovery secret on their disk.
  std::map<std::string, protocol::backup_night> nights = {}; ///< The last one of each server.
  /// Backups and changes of access need a second factor. The nodes have this setting too, but
  /// removing them from the inventory must not end it.
  bool requires_code = false;
  std::string destination = {};        ///< The URL to which the servers copy backups.
  std::string sealed_destination = {}; ///< The same place with its credentials.
  std::int64_t last_copy = 0;          ///< When a server last copied one, in unix seconds.
  protocol::backup_rehearsal last_rehearsal = {};
  protocol::sign_in_setting sign_in = {};
  std::string sealed_client_secret = {}; ///< It is empty if the provider has issued none.
  /// The servers that have a passphrase of earlier backups, such as a replaced recovery secret.
  std::set<std::string> former_secret_on = {};
  friend bool operator==(const recovery_setting&, const recovery_setting&) = default;
};

class inventory {
public:
  /// Loads everything; errc::corrupted if a document does not read.
  static result<std::unique_ptr<inventory>> open(std::shared_ptr<rocksdb::kv_store> store);

  /// Everything as it is stored, by key, as of one moment: for a backup.
  [[nodiscard]] result<std::vector<rocksdb::kv_entry>> entries() const;

  /// Told of every member that is added (true) or removed; must only hand over. Before first use.
  void on_change(std::function<void(const member&, bool added)> told) {
    changed_ = std::move(told);
  }

  result<void> add_cluster(cluster_info c);
  /// Keeps what the nodes call their cluster, for when none of them answers.
  result<void> set_own_id(std::string_view cluster, std::string own_id);
  result<void> add_member(member m);
  /// All of them or, if one is there already, none. `again`: this may have been done before, so
  /// that one that is there with the same content is as good as added.
  result<void> add_members(std::vector<member> added, bool again = false);
  /// It is found elsewhere, or has another certificate.
  result<void> change_member(const member& m);
  /// It has another id. errc::already_exists: another member has that.
  result<void> rename_member(std::string_view cluster, std::string_view id, const std::string& to);
  result<void> remove_member(std::string_view cluster, std::string_view id);
  [[nodiscard]] result<cluster_info> cluster(std::string_view id, cluster_type type) const;
  [[nodiscard]] std::vector<cluster_info> clusters() const;
  [[nodiscard]] std::vector<member> members(std::string_view cluster) const;
  /// Returns nullopt if the cluster has no member with this id.
  [[nodiscard]] std::optional<member> find_member(std::string_view cluster,
                                                  std::string_view id) const;
  /// This very member: same address and certificate.
  [[nodiscard]] bool has(const member& m) const;
  /// Returns true if a host that connects to the coordinator has this certificate, given in PEM.
  [[nodiscard]] bool has_outbound_host(std::string_view certificate) const;
  [[nodiscard]] std::size_t outbound_host_count() const;
  /// Returns the id of another member that has the certificate of `host`, or an empty text. Only
  /// the actor may call it.
  [[nodiscard]] std::string other_with_certificate(const member& host) const;

  /// Records the endorsement key of a host that leaves, unless it shares its CA's certificate.
  result<void> keep_last_tpm(const member& host, const std::string& ek_spki_sha256);
  /// Returns the endorsement key with which a host with this certificate has left, or an empty
  /// text.
  [[nodiscard]] result<std::string> last_tpm(const member& host) const;

  result<void> add_service(service_info s);
  /// Replaces the service with the same type and id.
  result<void> change_service(const service_info& s);
  result<void> remove_service(service_type type, std::string_view id);
  [[nodiscard]] result<service_info> service(service_type type, std::string_view id) const;
  [[nodiscard]] std::vector<service_info> services(service_type type) const;

  [[nodiscard]] desired_services desired(std::string_view cluster) const;
  /// Replaces the desired state and gives it the next revision: the least that is later than every
  /// one before, of any cluster, and not below `now` (unix seconds). So a host that changes its
  /// cluster sees revisions grow, and so do the hosts of a coordinator that lost its last changes
  /// and came back from a backup.
  result<desired_services> set_desired(std::string_view cluster, desired_services d,
                                       std::int64_t now = 0);
  /// Names this coordinator towards hosts, also after it was restored from a backup. Empty until
  /// there is a desired state.
  [[nodiscard]] std::string id() const;
  /// Takes a new id, after which hosts accept any revision from this coordinator.
  result<void> change_id();

  [[nodiscard]] recovery_setting recovery() const;
  result<void> change_recovery(const std::function<void(recovery_setting&)>& change);

private:
  /// A change copies only the shard that it touches, so a join does not get slower as hosts join.
  static constexpr std::size_t shards = 256;
  using member_index = object_index<member, shards>;
  struct state {
    object_index<cluster_info> clusters;
    object_index<member_index> members;  ///< By cluster, then by id.
    object_index<service_info> services; ///< By "type/id".
    object_index<desired_services> desired;
    /// The number of outbound hosts with a certificate, by the digest of its PEM text.
    object_index<std::size_t, shards> outbound;
    std::size_t outbound_count = 0;
    std::string id;
    recovery_setting recovery;
  };

  explicit inventory(std::shared_ptr<rocksdb::kv_store> store) : store_(std::move(store)) {}
  result<void> load();
  result<void> save_self(const std::string& id, recovery_setting recovery);
  result<void> save(const std::string& key, std::string_view document);
  result<void> load_one(state& into, const rocksdb::kv_entry& entry);
  [[nodiscard]] result<void> check_url(const member& m) const;
  void enter(state& into, const member& m);
  void erase(state& from, const member& m);

  std::shared_ptr<rocksdb::kv_store> store_;
  std::function<void(const member&, bool)> changed_ = [](const member&, bool) {};
  snapshot_cell<state> state_;
  /// The digest of each member's PEM text, with its id.
  std::multiset<std::pair<crypto::sha256_digest, std::string>> certificates_;
};

} // namespace custos::coordinator
