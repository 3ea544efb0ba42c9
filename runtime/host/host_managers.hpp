#pragma once
// Who may manage this host: whom its configuration names, or the coordinator that it joined. A host
// without either takes no order. Thread-safe.

#include "adapters/crypto/x509.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/error.hpp"

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace custos::runtime {

/// Of a host_membership, wherever it is read.
inline constexpr std::size_t membership_text_bytes_max = 1024;
inline constexpr std::size_t membership_pem_bytes_max = 65536;

/// What a coordinator says of itself to a host that joins.
struct host_membership {
  std::string cluster;
  std::string coordinator;   ///< its URL
  std::string management_ca; ///< PEM: issuer of its client certificate
  std::string manager;       ///< common name of that certificate
  bool is_outbound = false;  ///< The host connects to the coordinator, and need not listen.
};

class host_managers {
public:
  /// `configured`: PEM of --management-ca and the names of --managers; empty: who was joined.
  /// `moved_to` is the value of --coordinator, which a member of another coordinator may join.
  static result<std::unique_ptr<host_managers>> open(std::shared_ptr<rocksdb::kv_store> store,
                                                     const std::string& configured_ca,
                                                     std::vector<std::string> configured_names,
                                                     std::string moved_to = {});

  /// errc::unauthenticated without a certificate, errc::forbidden for one that is no manager's.
  /// Never waits for the disk: every request on a socket's thread asks this.
  [[nodiscard]] result<void> check(const crypto::certificate& peer, crypto::unix_seconds now) const;
  /// Does the same, but also accepts a manager from a CA that `links` lead to from the trusted one.
  /// It then waits for the disk, and refuses the former CA from then on.
  result<void> accept(const crypto::certificate& peer,
                      const std::vector<crypto::certificate>& links, crypto::unix_seconds now);

  [[nodiscard]] std::optional<host_membership> joined() const;
  /// errc::already_exists while the host is managed by somebody else than that coordinator.
  [[nodiscard]] result<void> may_join(const std::string& coordinator) const;
  /// Errors: those of may_join(), which may have said yes to two at once, and of the store. What it
  /// refused to write may be there after the next start: the same call again puts that right.
  result<void> join(host_membership m);
  /// Forgets the coordinator that was joined; no error if there is none. Of the store as join().
  result<void> leave();

  /// Returns the name under which the managers know this host, or an empty text.
  [[nodiscard]] result<std::string> kept_name() const;
  /// Stores that name, which the agent uses from its next start until the host leaves.
  result<void> keep_name(const std::string& name);

  /// Returns whether this digest of a token is that of the host's last complete join.
  [[nodiscard]] bool has_joined_with(const std::string& digest) const;
  /// Stores that digest until the host leaves. Fails if the store does.
  result<void> keep_token_digest(const std::string& digest);

  /// Returns the URLs of the coordinators that take over from each other, if the host has any.
  [[nodiscard]] std::vector<std::string> coordinators() const;
  /// Stores a list of them, with commas between the URLs. It waits for the disk if the list is new.
  result<void> learn_coordinators(std::string_view list);
  /// Adds the ids in a list, with commas between them, to the keys that check() refuses. It waits
  /// for the disk if one is new, and fails if the store does.
  result<void> learn_withdrawn_keys(std::string_view list);

private:
  explicit host_managers(std::shared_ptr<rocksdb::kv_store> store) : store_(std::move(store)) {}

  /// Who manages the host, at one moment.
  struct standing {
    std::vector<crypto::certificate> anchors;
    std::vector<std::string> names;
    std::optional<host_membership> joined;
  };
  static result<standing> standing_in(host_membership m);
  [[nodiscard]] std::shared_ptr<const standing> current() const;
  void change_to(standing next);
  [[nodiscard]] result<void> check_against(const standing& by, const crypto::certificate& peer,
                                           crypto::unix_seconds now) const;

  std::shared_ptr<rocksdb::kv_store> store_;
  bool configured_ = false;
  std::string moved_to_;
  std::vector<crypto::certificate> links_; ///< Those that were followed. `changing_` guards them.
  std::mutex changing_;      ///< held from the question to the disk and back: one change at a time
  mutable std::mutex mutex_; ///< guards what follows
  std::shared_ptr<const standing> present_ = std::make_shared<const standing>();
  std::string coordinators_;
  std::string withdrawn_; ///< The ids of keys, each followed by a comma.
};

} // namespace custos::runtime
