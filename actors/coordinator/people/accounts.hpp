#pragma once
// Local users of a coordinator and the roles that were made here, in its store beside the
// inventory: "user/NAME" and "role/NAME". Of a password only its scrypt is kept.
//
// Only the coordinator actor makes changes, which are seen once they are on the disk. Any thread
// may read, from a snapshot.

#include "actors/coordinator/people/factor_seals.hpp"
#include "actors/coordinator/people/passwords.hpp"
#include "actors/coordinator/people/privileges.hpp"
#include "actors/coordinator/people/second_factor.hpp"
#include "actors/coordinator/snapshot_cell.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/object_index.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

inline constexpr std::size_t users_max = 10000;
inline constexpr std::size_t own_roles_max = 256;
inline constexpr std::size_t roles_of_one_max = 16;

struct local_user {
  std::string name;
  std::vector<std::string> roles;
  password_record password;
  std::int64_t created = 0; ///< unix seconds
  std::int64_t changed = 0; ///< password or roles
  /// The user is the person with the certificate of this name, and has that role and no `roles`.
  bool has_login = false;
  std::optional<second_factor> factor{};
};

/// Characters of A-Z a-z 0-9 . _ - @, 1-128 of them, the first a letter or digit.
bool is_user_name(std::string_view text);
/// Fails for a name that audit records use for something other than a person.
result<void> check_not_reserved(std::string_view name);
/// Whether an entry of the store says who may call, here or in administrators.hpp.
bool is_account_key(std::string_view key);

class accounts {
public:
  /// errc::corrupted if a document does not read.
  static result<std::shared_ptr<accounts>> open(std::shared_ptr<rocksdb::kv_store> store,
                                                factor_seals seals = {});

  /// errc::already_exists; errc::invalid_argument with the field: a name or role that is none.
  result<void> add(local_user user);
  /// Sets the password, and unlocks the second factor or replaces it with `factor`.
  result<void> set_password(std::string_view name, password_record password, std::int64_t now,
                            std::optional<second_factor> factor = {});
  result<void> set_roles(std::string_view name, std::vector<std::string> roles, std::int64_t now);
  result<void> remove(std::string_view name);
  /// errc::not_found.
  [[nodiscard]] result<local_user> user(std::string_view name) const;
  [[nodiscard]] std::vector<local_user> users() const;

  /// Sets or removes the second factor of a user. Fails if there is no such user.
  result<void> set_second_factor(std::string_view name, std::optional<second_factor> factor,
                                 std::int64_t now);
  /// Returns whether the code is right for the user. Fails if the attempt cannot be stored.
  result<bool> use_code(std::string_view name, std::string_view code, std::int64_t now);
  /// Seals every secret with the current key, now and from now on. Call it once all coordinators
  /// can read sealed secrets. Fails if the store does.
  result<void> seal_factors();
  /// Replaces the users among entries of the store with their unsealed form, for a backup.
  void unseal(std::vector<rocksdb::kv_entry>& entries) const;
  /// Sets whether users without a second factor are refused. Fails if the store does.
  result<void> require_second_factor(bool is_required);
  [[nodiscard]] bool requires_second_factor() const {
    return state_.load()->requires_second_factor;
  }

  /// Makes a role or replaces what it may. Those built in stay as they are: errc::forbidden.
  result<void> put_role(const std::string& name, privilege_set may);
  /// Refused (errc::forbidden) while a user has it.
  result<void> remove_role(std::string_view name);
  [[nodiscard]] std::map<std::string, privilege_set, std::less<>> own_roles() const;
  /// Of all these roles together; one that is not there gives nothing.
  [[nodiscard]] privilege_set may(const std::vector<std::string>& roles) const;

private:
  struct state {
    object_index<local_user> users;
    std::map<std::string, privilege_set, std::less<>> roles;
    bool requires_second_factor = false;
  };

  accounts(std::shared_ptr<rocksdb::kv_store> store, factor_seals seals)
      : store_(std::move(store)), seals_(std::move(seals)) {}
  result<void> load();
  /// Stores the user, and sets the sealed form of its second factor.
  result<void> save(local_user& user);
  /// Applies `edit` to a copy of the user, and stores that unless `edit` fails.
  result<void> update(std::string_view name, const std::function<result<void>(local_user&)>& edit);
  /// Called by changes.
  [[nodiscard]] result<void> check_roles(const std::vector<std::string>& roles) const;

  std::shared_ptr<rocksdb::kv_store> store_;
  factor_seals seals_;
  bool may_seal_ = false;
  snapshot_cell<state> state_;
};

} // namespace custos::coordinator
