#pragma once
// Who may call a coordinator by client certificate: those that its options name, and those who were
// given access since, in its store beside the inventory: "administrator/NAME". What was said since
// counts more than the options.
//
// Only the coordinator actor makes changes, which are seen once they are on the disk. Any thread
// may read, from a snapshot.

#include "actors/coordinator/snapshot_cell.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/config.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace custos::coordinator {

inline constexpr std::size_t given_access_max = 10000;

/// What was said of one name while the coordinator ran.
struct given_access {
  std::optional<role> may;              ///< nothing: taken away from one whom the options name
  std::int64_t since = 0;               ///< unix seconds
  std::int64_t certificate_expires = 0; ///< unix seconds; 0: none was issued
  bool is_operator = false;             ///< An auditor who also has the role of an operator.
};

/// Whether an entry of the store belongs here.
bool is_administrator_key(std::string_view key);

class administrators {
public:
  using roles_by_name = std::map<std::string, role, std::less<>>;
  using given_by_name = std::map<std::string, given_access, std::less<>>;

  /// errc::corrupted if a document does not read.
  static result<std::shared_ptr<administrators>> open(std::shared_ptr<rocksdb::kv_store> store,
                                                      roles_by_name configured);

  /// A snapshot that holds principals and withdrawals only.
  [[nodiscard]] config_ptr principals() const;
  [[nodiscard]] const roles_by_name& configured() const { return configured_; }
  [[nodiscard]] given_by_name given() const;
  /// Returns the built-in role of this name, or an empty text if it has no access.
  [[nodiscard]] std::string_view role_of(std::string_view name) const;
  /// Fails if a certificate of the site was withdrawn, or if its owner was removed here.
  [[nodiscard]] result<void> check_not_ended(const crypto::certificate& one) const;

  /// Remembers, until a restart, that this name has called with a certificate that ends then.
  /// Any thread may call it.
  void note_certificate(const std::string& name, std::int64_t expires);
  /// Returns the latest expiry that was issued to this name or seen of it, or 0.
  [[nodiscard]] std::int64_t latest_expiry(const std::string& name) const;

  /// The last word on a name: takes the place of what was said of it.
  result<void> give(const std::string& name, const given_access& access);
  /// False: the name had no access here.
  result<bool> take(const std::string& name, std::int64_t now);
  /// Adds the keys to those withdrawn from that name, and raises its generation to this one. Fails
  /// with errc::too_large beyond withdrawn_keys_max, or if the store fails.
  result<void> withdraw(const withdrawal& more);

private:
  struct state {
    given_by_name given;
    /// The counters of note_certificate(), which all versions of the state share.
    std::map<std::string, std::shared_ptr<std::atomic<std::int64_t>>> seen_expiry;
    std::map<std::string, withdrawal> withdrawn; ///< Stored as "withdrawal/NAME".
    config_ptr principals;
  };

  administrators(std::shared_ptr<rocksdb::kv_store> store, roles_by_name configured)
      : store_(std::move(store)), configured_(std::move(configured)) {}
  result<void> load();
  /// Applies `edit`, derives the other members from its result, and publishes the state.
  void publish(const std::function<void(state&)>& edit);

  std::shared_ptr<rocksdb::kv_store> store_;
  const roles_by_name configured_;
  snapshot_cell<state> state_;
};

} // namespace custos::coordinator
