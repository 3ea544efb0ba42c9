#pragma once
// The key provider actor's class, private to its sources: key_provider_actor.cpp (set-up, sessions,
// administration), key_release_actor.cpp (what hosts ask, and the answers) and key_rewrap_actor.cpp
// (many ciphertexts in one call).

#include "actors/keyprovider/key_provider_actor.hpp"
#include "actors/keyprovider/provider_session_actor.hpp"
#include "actors/keyprovider/release/key_wrapping_actor.hpp"
#include "messages/caf_error.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

namespace custos::keyprovider {

/// One call of a host, from the gate to the answer.
struct key_job : gated_call {
  /// Answers the host, once. The JWE of a key_released is empty where no key leaves.
  std::function<void(result<key_released>)> answer;
};
using job_ptr = std::shared_ptr<key_job>;

/// For a later turn of the actor.
inline posted_work later(std::function<void()> work) {
  return {std::make_shared<std::function<void()>>(std::move(work))};
}

/// A call with many ciphertexts, on its way.
struct rewrap_batch {
  job_ptr job;
  session_ptr session;
  std::string primary_key_id; ///< the present one
  std::vector<rewrap_item> items;
  std::vector<rewrapped_key> outcomes;
  std::vector<std::string> key_ids; ///< One for each item. It is empty unless that was opened.
  std::vector<bool> settled;        ///< which of them count
  std::int64_t started = 0;         ///< unix seconds
  std::size_t next = 0;             ///< the first item that was not begun
  std::size_t running = 0;
  bool only_reports = false; ///< As in rewrap_keys.
  bool stepping = false;     ///< whoever is on the stack goes on by itself
  bool posted = false;       ///< the next turn is on its way
  bool finished = false;     ///< the outcomes are on their way to the record
  std::string first_refusal;
  std::function<void(result<keys_rewrapped>)> answer;
};
using batch_ptr = std::shared_ptr<rewrap_batch>;

class key_provider_actor : public key_provider_self::base {
public:
  key_provider_actor(caf::actor_config& cfg, key_provider_dependencies given);
  const char* name() const override { return "key_provider"; }
  key_provider_self::behavior_type make_behavior() override;
  void on_exit() override;

private:
  // Configuration and sessions.
  config_ptr current_config();
  [[nodiscard]] key_provider_limits limits_of(const key_provider& provider) const;
  result<session_ptr> session_of(const std::string& name);
  void forget_group(const caf::actor_addr& gone);

  // Answers: nothing leaves before it is on record.
  void write_audit(audit_record record, std::function<void(bool on_record)> then);
  /// Records the outcome and then answers the host. `why` replaces a refusal's detail in the log.
  void finish(const job_ptr& j, result<key_released> outcome, std::optional<std::string> why = {});
  void refuse(const job_ptr& j, error e) { finish(j, std::move(e)); }

  // What hosts ask.
  template <class Call>
  bool pass(const job_ptr& j, const Call& call, std::string action);
  caf::result<key_released> on_generate(const generate_key& call);
  caf::result<key_released> on_decrypt(const decrypt_key& call);
  /// Begins to open the call's ciphertext. If this fails, the caller must refuse the job.
  result<void> open(const job_ptr& j, const decrypt_key& call);
  caf::result<key_encrypted> on_encrypt(const encrypt_key& call);
  result<crypto::secret_ptr> open_own_key(const encrypt_key& call) const;
  void seal(const job_ptr& j, const bytes& context, crypto::secret_ptr key, bool to_host);
  caf::result<std::vector<provider_status>> on_list(const list_providers& call);

  // Many at once.
  caf::result<keys_rewrapped> on_rewrap(const rewrap_keys& call);
  void step_rewrap(const batch_ptr& b);
  void go_on_rewrapping(const batch_ptr& b);
  void end_rewrap(const batch_ptr& b);
  void rewrap_one(const batch_ptr& b, std::size_t i);
  void leave_unchanged(const batch_ptr& b, std::size_t i, key_to_open what);
  void settle(const batch_ptr& b, std::size_t i, rewrapped_key outcome, std::string why);
  void finish_rewrap(const batch_ptr& b);

  // Administration.
  template <class T>
  void record_administration(std::string by, std::string action, const std::string& provider,
                             const result<T>& made, std::string detail);
  caf::result<client_certificate_made> on_make_certificate(const make_client_certificate& call);
  caf::result<kmip::key_created> on_create_key(const create_primary_key& call);
  caf::result<std::vector<peer_certificate>>
  on_peer_certificates(const get_peer_certificates& call);
  caf::result<provider_status_report> on_status(const get_provider_status& call);

  key_provider_dependencies deps_;
  config_reader config_;
  config_ptr applied_; ///< the snapshot that sessions_ agree with
  std::map<std::string, session_ptr> sessions_;
  /// Of configurations that were replaced, as long as calls need them.
  std::vector<std::weak_ptr<provider_session>> retired_;
  std::unordered_set<job_ptr> in_flight_;
};

} // namespace custos::keyprovider
