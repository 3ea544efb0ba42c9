#pragma once
// Where hosts' calls are judged, and served inline if no other actor is needed: the primary key is
// in memory, and the key provider actor has taken over the present configuration. Then the whole
// call is done on the thread that brought it, and only its record goes to another one. Everything
// else is the actor's, which uses the same gate and the same agreements. See
// docs/decisions/0020.
//
// Thread-safe; never waits for anything but its own locks. No answer before its record is on disk.
//
// Errors are listed in key_provider_actor.hpp.

#include "actors/keyprovider/gate/gate.hpp"
#include "actors/keyprovider/gate/recipients.hpp"
#include "actors/keyprovider/register/register_inbox.hpp"
#include "actors/keyprovider/release/ready_keys.hpp"
#include "actors/keyprovider/release/sealing.hpp"
#include "messages/clock.hpp"
#include "messages/config_cell.hpp"
#include "messages/local.hpp"
#include "messages/protocol/keyprovider/use_table.hpp"

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace custos::keyprovider {

struct key_fast_path_dependencies {
  std::shared_ptr<const config_cell> config;
  clock_source now;
  token_check check_token; ///< Several threads may call it at once.
  /// What this node has seen of hosts since their tokens were made. May be empty.
  host_observation_source last_seen_state;
  /// Changes whenever a key that tokens are verified with was taken away: the gate then forgets the
  /// tokens it found good. May be empty.
  std::function<std::uint64_t()> token_keys_generation;
  /// Calls back when the record is on disk or, with false, cannot be put there. Thread-safe.
  std::function<void(audit_record, std::function<void(bool on_record)>)> write_audit;
  /// Where uses of primary keys are counted. May be null.
  std::shared_ptr<use_table> uses;
  /// Receives every key that is made or opened. It may be null.
  std::shared_ptr<register_inbox> key_register;
  /// The ids of keys are derived with this secret, so all nodes of a cluster need the same one.
  crypto::secret_ptr key_id_secret =
      std::make_shared<const crypto::secret_bytes>(crypto::random_secret(32));
  gate_limits gate;
  std::uint32_t retry_after_s = 5; ///< told when the audit log cannot be written
};

/// The state of a host's call, whether the fast path or the actor serves it.
struct gated_call {
  audit_record record;
  config_ptr config;                      ///< the snapshot the whole call is judged by
  const key_provider* provider = nullptr; ///< in `config`, once the gate let the call pass
  grant who;
  std::string label; ///< As in key_caller.

  /// Returns the host at its provider. The call must have passed the gate.
  [[nodiscard]] key_user user() const { return {*config, *provider, who.host, who.tpm}; }
  /// Returns the request to seal `key` under the provider's current primary key.
  [[nodiscard]] key_to_seal to_seal(const bytes& context, crypto::secret_ptr key) const;
  /// Names the key in the record and returns the request to open it. Fails as judge_for() does.
  result<key_to_open> to_open(kek_ciphertext&& parsed, const decrypt_key& call);
};

class key_fast_path {
public:
  using key_done = std::function<void(result<key_released>)>;

  explicit key_fast_path(key_fast_path_dependencies given);

  /// Serves the call and answers through `done`, once, perhaps at once and on another thread.
  /// False: this call is for the actor; nothing was done, and `done` was not called.
  [[nodiscard]] bool generate(const generate_key& call, const key_done& done);
  [[nodiscard]] bool decrypt(const decrypt_key& call, const key_done& done);
  /// Returns the claims of a host in good standing. A refusal is audited as `action`.
  result<token_facts> identify(const key_caller& caller, const char* action);
  /// Calls `done` with a login token or the refusal, after the audit record is on disk.
  void log_in(const issue_login_token& call, const jose::signer& by,
              std::function<void(result<login_token_issued>)> done);

  // ---- for the actor ----------------------------------------------------------------------------

  /// The gate's six steps, without what it remembers of tokens whose key was taken away.
  template <class Call>
  auto admit(const Call& call, const config_ptr& config, std::int64_t now) {
    const std::lock_guard guard(mutex_);
    return current_gate().admit(call, config, now);
  }
  /// As gate::host_of.
  [[nodiscard]] std::string host_of(const key_caller& caller, std::int64_t now) const;
  /// Names a newly sealed key in the record and returns its ciphertext, with the key in a JWE for
  /// the host if `to_host` is set. Fails if the sealing or the JWE failed, or the key is revoked.
  result<key_released> release_sealed(gated_call& call, result<sealed_key>&& sealed,
                                      const bytes& context, const crypto::secret_bytes& key,
                                      bool to_host, std::int64_t now);
  /// Counts the use of the primary key and returns the opened key in a JWE for the host. Fails if
  /// the key is revoked, if it is a root disk's and the host is not in its initramfs, or if the JWE
  /// cannot be made.
  result<key_released> release_opened(gated_call& call, const key_to_open& what,
                                      const bytes& ciphertext, const crypto::secret_bytes& key,
                                      std::int64_t now);
  /// Returns the id of a key that was just sealed or opened.
  [[nodiscard]] std::string id_of(const ciphertext_identity& identity,
                                  const crypto::secret_bytes& key) const;
  /// Does the same, but fails if the key is revoked.
  [[nodiscard]] result<std::string> unrevoked_id(const gated_call& call,
                                                 const ciphertext_identity& identity,
                                                 const crypto::secret_bytes& key) const;
  /// Passes a verified ciphertext to the register of keys. The item's label overrides the call's.
  /// Fails as register_inbox::add() does, and the host must then not get the ciphertext.
  result<void> register_key(const gated_call& call, key_sighting what, std::string id,
                            const ciphertext_identity& identity, rewrap_item item) const;
  /// Notes that a ciphertext which the calling host may have did not open, unless the failure may
  /// pass by itself.
  void register_refusal(const gated_call& call, rewrap_item item, const error& why) const;
  /// Counts a use of the primary key that opened `what`.
  void count_use(const key_to_open& what, counted_use use, std::int64_t now) const;
  /// Wipes agreements that are too old to be used.
  void sweep(std::int64_t now) { recipients_.sweep(now); }

  /// The primary keys of a provider are to be found there.
  void offer(const std::string& provider, ready_keys_ptr keys);
  /// They are of no use any more.
  void withdraw(const std::string& provider);
  /// The offered keys agree with this configuration's providers. With other providers, nothing is
  /// served here.
  void agree_with(config_ptr config);

private:
  template <class Call, class Find, class Release>
  bool serve(const Call& call, const char* action, const key_done& done, Find find,
             Release release);
  gate& current_gate();
  /// Verifies a token for the gate. The caller holds mutex_, which is released in the meantime so
  /// that other calls need not wait.
  result<token_facts> check_without_lock(std::string_view token, std::int64_t now);
  /// A JWE of the key to whom the gate let pass.
  result<std::string> jwe_for(const grant& who, const crypto::secret_bytes& key, std::int64_t now) {
    return recipients_.encrypt(who.transport_key, who.transport_key_id, key.reveal_secret(), now);
  }

  key_fast_path_dependencies deps_;
  recipients recipients_;

  mutable std::mutex mutex_; ///< guards what follows
  gate gate_;
  config_reader config_;
  config_ptr agreed_; ///< the configuration that ready_ is of
  std::map<std::string, ready_keys_ptr> ready_;
  std::uint64_t token_keys_seen_ = 0;
};

} // namespace custos::keyprovider
