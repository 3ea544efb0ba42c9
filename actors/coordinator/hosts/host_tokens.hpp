#pragma once
// Join tokens of trusted clusters: who shows the secret of one may make a host a member. Kept by
// the hash of the secret, so that a restart ends none; in a store that is part of no backup, or a
// restored coordinator would take tokens again that were used.
//
// Only the coordinator actor uses it.

#include "adapters/crypto/crypto.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace custos::coordinator {

inline constexpr std::size_t host_tokens_max = 100; ///< alive at a time
inline constexpr std::uint32_t host_token_life_s_min = 60;
inline constexpr std::uint32_t host_token_life_s_max = 7 * 24 * 3600;
inline constexpr std::uint32_t host_token_uses_max = 10000;
inline constexpr std::size_t host_token_secret_bytes = 32;

/// The limits of a token. Tokens of earlier releases have none.
struct token_limits {
  std::string hosts{};                ///< If set, a host's name must match this name or pattern.
  bool binds_no_tpm = false;          ///< Its creator may not admit hosts.
  bool grants_no_access = false;      ///< Its creator may not change who gets keys.
  bool vouches_for_tpm = false;       ///< The TPM of a joining host is listed as trusted.
  std::string role = "administrator"; ///< The role that a login token gives.
};

struct host_token {
  std::string cluster;
  std::int64_t expires = 0; ///< unix seconds
  std::uint32_t uses = 1;   ///< hosts that may join with it
  /// A digest in hex identifies each use, so that a host whose answer was lost can ask again.
  std::set<std::string> used_by;
  /// If this is set, the token admits no host. It issues a certificate to this new administrator.
  std::string administrator{};
  /// If this is set, each host that joins is added to this host group.
  std::string host_group{};
  std::set<std::string> completed{}; ///< These uses in `used_by` have had all their effects.
  std::string creator{}; ///< The caller who asked for it. Earlier releases did not record this.
  token_limits limits{};
};

/// The same store holds the tokens for `custos-host join` and for `custos login`.
enum class token_kind : std::uint8_t { host, administrator };

/// Returns the id of the token that has this secret.
std::string token_id(byte_view secret);

class host_tokens {
public:
  /// errc::corrupted if one does not read.
  static result<std::unique_ptr<host_tokens>> open(std::shared_ptr<rocksdb::kv_store> store);

  /// The secret of a new token. Errors: invalid_argument (life, uses), too_large (too many alive).
  result<crypto::secret_bytes> issue(std::string cluster, std::int64_t life_s, std::int64_t uses,
                                     std::int64_t now, std::string administrator = {},
                                     std::string host_group = {}, std::string creator = {},
                                     token_limits limits = {});
  struct redeemed {
    std::string cluster;
    bool first = true; ///< this host has not shown the token before
    std::string administrator{};
    std::string host_group{};
    bool is_completed = false;
    std::string creator{};
    token_limits limits{};
  };
  /// The cluster that a host of this certificate may join. errc::unauthenticated: no such token, or
  /// it has expired, or is used up. The use must have no effect before save_uses() has succeeded.
  result<redeemed> redeem(byte_view secret, const crypto::sha256_digest& certificate,
                          std::int64_t now, token_kind kind = token_kind::host);
  /// Returns the login token with this secret, or nullopt unless it can still be used.
  [[nodiscard]] std::optional<host_token> find_invitation(byte_view secret, std::int64_t now) const;
  /// Returns the tokens that have not expired, by id. An id reveals nothing about the secret.
  std::map<std::string, host_token> list(std::int64_t now);
  /// Deletes the token with this id. Fails with errc::not_found if there is none.
  result<void> revoke(std::string_view id);
  /// Deletes the tokens that this administrator has created, and those for logging in by that name.
  result<void> revoke_all_of(const std::string& name);
  /// Returns true if the token exists and has recorded this use.
  bool has_use(byte_view secret, const crypto::sha256_digest& use);
  /// Records that a use has had all its effects, so that a repetition does not have them again.
  void complete(byte_view secret, const crypto::sha256_digest& use);
  /// Stores what redeem() and complete() have recorded, in one write. After a failure, the next
  /// call tries again.
  result<void> save_uses();
  /// The host did not become a member after all.
  result<void> give_back(byte_view secret, const crypto::sha256_digest& certificate);

  /// Notes that a host has joined without a proof, so that its TPM must be read from it.
  void await_tpm(const std::string& host, std::int64_t now);
  /// Returns true once after await_tpm(), and only within a few minutes.
  bool take_awaited_tpm(const std::string& host, std::int64_t now);

private:
  explicit host_tokens(std::shared_ptr<rocksdb::kv_store> store) : store_(std::move(store)) {}
  /// Deletes the tokens that match.
  result<void> erase_where(const std::function<bool(const host_token&)>& has_ended);

  std::shared_ptr<rocksdb::kv_store> store_;
  std::map<std::string, host_token> tokens_;          ///< by key in the store
  std::set<std::string> unsaved_;                     ///< keys of tokens with changed uses
  std::map<std::string, std::int64_t> awaited_until_; ///< by host
};

/// What the coordinator needs, and tells, when hosts join.
struct host_joining {
  std::unique_ptr<host_tokens> tokens;
  std::string management_ca; ///< PEM: what hosts know the coordinator's client certificate by
  std::string manager;       ///< common name of that certificate
  /// The secrets of TPM challenges are derived from this, so a restart invalidates them.
  crypto::secret_bytes challenge_key = crypto::random_secret(host_token_secret_bytes);
  /// The token of a secret, for this coordinator at that URL.
  std::function<result<std::string>(const std::string& url, byte_view secret)> token_text;
};

} // namespace custos::coordinator
