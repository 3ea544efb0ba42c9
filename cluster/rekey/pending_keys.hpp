#pragma once
// The new client keys that a coordinator or a login has stored for a rekey. There is one for each
// attempt: an earlier attempt may still be committed, but its key may since have been stolen.

#include "cluster/secrets/key_vault.hpp"
#include "messages/protocol/rekey/rekey_wire.hpp"

namespace custos::cluster {

struct received_grant {
  crypto::key key;
  protocol::granted_access access;
};

/// All functions block.
class pending_keys {
public:
  /// The keys are in the folder `rekey` below `parent`.
  explicit pending_keys(const std::filesystem::path& parent, key_vault vault = {})
      : folder_(parent / "rekey"), vault_(std::move(vault)) {}

  /// Returns the key for an attempt, whose id must be hex. A new key is on disk when this returns.
  [[nodiscard]] result<crypto::key> key_for(const std::string& attempt) const;
  /// Returns the files of all keys.
  [[nodiscard]] result<std::vector<std::filesystem::path>> files() const;
  /// Asks the nodes for a grant for any of the keys, and stores it. Returns whether there is one,
  /// and fails if no node answers.
  [[nodiscard]] result<bool> fetch_grant(const std::vector<std::string>& node_urls,
                                         const std::string& trusted_pem) const;
  /// Returns the grant that has been stored, if any. It stays until clear(), so that an interrupted
  /// installation can be repeated.
  [[nodiscard]] result<std::optional<received_grant>> stored_grant() const;
  /// Deletes the keys and the grant.
  [[nodiscard]] result<void> clear() const;

private:
  std::filesystem::path folder_;
  key_vault vault_;
};

} // namespace custos::cluster
