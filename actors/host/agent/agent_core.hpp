#pragma once
// The logic of the host agent: it enrols the attestation key, attests, keeps the token fresh and
// asks for keys.
//
// Thread rule: everything runs in the context of one actor (agent_actor.cpp). A coroutine waits in
// one of the scopes below, so it is destroyed when it is superseded or the agent stops, and a late
// answer finds nothing to resume. Every request to the TPM or a node has a timeout.

#include "actors/host/agent/attempt_clock.hpp"
#include "actors/host/agent/attempt_policy.hpp"
#include "actors/host/agent/attested_clock.hpp"
#include "actors/host/agent/config_store.hpp"
#include "actors/host/agent/enrolment.hpp"
#include "actors/host/agent/evidence_form.hpp"
#include "actors/host/agent/judged_ima.hpp"
#include "actors/host/agent/node_caller.hpp"
#include "actors/host/agent/service_clients.hpp"

#include <set>

namespace custos::host {

struct agent_settings {
  host_id host;
  std::shared_ptr<rocksdb::kv_store> store;
  clock_source now;                      ///< the host's own clock, which only schedules attempts
  std::shared_ptr<attested_clock> clock; ///< judges token and certificate; each token sets it
  /// If false, the certificate of the attestation key is used until a node refuses it.
  bool renews_certificate = true;
  service_clients::connector connect;
  std::function<void(const host_status&)> report; ///< told of every change, for the log
  /// If set, a token for reporting to others is asked for, too, and comes here; an empty one when
  /// the last one no longer says the truth.
  std::function<void(const std::string& token)> publish;
  /// Returns a number that changes when the IMA log grows. It is empty in an initramfs.
  std::function<std::uint64_t()> ima_growth;
  /// Returns whether this boot measures its software. It is empty in an initramfs.
  std::function<bool()> measures_software;
};

class agent_core {
public:
  template <class T>
  using reply = std::function<void(result<T>)>;
  template <class Message, class Answer>
  using tpm_port = std::function<void(Message, reply<Answer>)>;
  /// The actor provides these functions, and calls every reply in its own context.
  struct ports : node_caller::owner {
    tpm_port<get_tpm_identity, tpm_identity> identify;
    tpm_port<activate_credential, credential_activated> activate;
    tpm_port<make_quote, quote_made> quote;
    std::function<void(std::chrono::seconds, std::uint64_t id)> set_timer; ///< calls on_timer(id)
  };

  agent_core(const agent_settings& given, ports actor)
      : deps_(given), actor_(std::move(actor)), clients_(deps_.host, deps_.connect),
        nodes_(deps_.host, actor_) {}

  /// Continues with the services and the IMA receipt that the store has.
  void restore();
  /// Stores and uses the services. Fails if the revision conflicts or the store cannot be written.
  result<services_applied> apply(apply_host_services asked);
  /// Forgets the services and the enrolment. Fails if the store cannot be written.
  result<services_applied> clear();

  /// Returns the status, which is "failed" as soon as the token has expired.
  [[nodiscard]] host_status status() const;
  /// Begins an attempt unless one is running, and returns the status after it.
  async<host_status> attest();
  /// Returns the node's verdict on the next boot. It is sent with evidence of the current boot, so
  /// that only a host in a good state changes what is accepted. The newest announcement counts.
  async<next_boot_answer> announce(predicted_boot next);
  void on_timer(std::uint64_t id);
  /// Fails the requests that wait for an attempt with errc::cancelled, and destroys all coroutines.
  void stop();

  /// Returns a new or decrypted key, or the reason why the key service did not release it.
  async<key_ready> get_key(request_key r);
  /// Calls the key service with the token, and returns the body of an answer with status 200. The
  /// call is repeated at most once, with a new token.
  async<key_service_answer> call_service(call_key_service call);

private:
  /// A silent node gets this long before the next one is asked as well.
  static constexpr std::chrono::milliseconds patience{300};
  /// Returns the same for evidence. It may be long, and all of it is judged wherever it goes.
  static std::chrono::milliseconds patience_with_evidence(std::size_t size) {
    constexpr std::size_t ms_min = 600, ms_max = 2000, bytes_per_ms = 1024;
    return std::chrono::milliseconds(std::min(ms_min + size / bytes_per_ms, ms_max));
  }

  [[nodiscard]] const std::vector<used_service>& attesters() const {
    return applied_.services.attestation;
  }
  [[nodiscard]] std::string authority() const {
    return authority_of(anchors_of(attesters()), deps_.host);
  }
  [[nodiscard]] bool has_token() const {
    return !token_.empty() && token_expires_ > deps_.clock->now();
  }

  // agent_services.cpp: the configuration
  void use(applied_services next);
  void be_unconfigured();
  void reset_status();
  void show_applied();

  // agent_core.cpp: when attempts begin, and what follows from their end
  void schedule(std::int64_t after_s);
  void sleep();
  void begin();
  void fail(const error& e);
  void settle();
  void answer_announcement(const result<next_boot_answer>& answer);
  void set_error(const error& e);
  void drop_token();
  void report();

  // agent_freshness.cpp: attestations that keep claims about the running system true
  void watch_ima_log(bool is_judged);
  void look_at_ima_log();
  /// Attests first if the provider of this call is known to refuse a token of the current age.
  void refresh_before(const std::string& path);
  /// Attests if newer evidence may cure the gate's refusal, and returns whether it may.
  bool refresh_after(const std::string& path, const error& refusal, const std::string& token);

  // agent_attempt.cpp: the steps of one attempt
  async<> attempt();
  async<> ensure_enrolment();
  async<> enrol();
  async<attestation_granted> prove_boot();
  async<attestation_granted> send_evidence(const evidence& e);
  result<void> accept_token(attestation_granted g);
  void remember_judged(const attestation_granted& g);
  void set_ak_name(const bytes& name);
  void set_endorsement_key(byte_view spki);
  void forget_enrolment();
  template <class Message, class Answer>
  async<Answer> ask_tpm(const tpm_port<Message, Answer>& port, Message message);
  async<node_caller::answer> ask_attester(const char* path, std::string body,
                                          std::chrono::milliseconds wait);
  template <class T>
  result<T> read_answer(result<node_caller::answer> answer, result<T> (*decode)(std::string_view));

  // agent_keys.cpp: calls to the key service
  async<> wait_for_token();
  void release_held(const result<void>& outcome = {});
  void replace_token(const error& refusal);

  agent_settings deps_;
  ports actor_;
  applied_services applied_;
  service_clients clients_;
  node_caller nodes_;
  std::string attester_;   ///< URL of the node that answered last in an attempt
  std::string challenger_; ///< The URL of the node that made the latest challenge.
  attempt_clock clock_;
  std::uint64_t timer_ = 0;
  attempt_policy policy_;
  std::optional<enrolment> enrolled_;
  std::int64_t renewal_ = 0; ///< when to enrol again
  bytes ak_name_;            ///< empty until the TPM has told
  judged_ima judged_;
  std::size_t ima_bytes_max_ = SIZE_MAX; ///< As in make_quote.
  form_chooser forms_;
  bool sent_anew_ = false; ///< the IMA log, from its start, since the last attempt that ended
  std::string token_;
  std::string token_group_; ///< of the service that granted it
  std::int64_t token_expires_ = 0;
  node_caller::time_point challenged_at_;       ///< When the latest challenge was asked for.
  node_caller::time_point token_challenged_at_; ///< The same for the challenge of the token.
  std::uint64_t quoted_growth_ = 0;             ///< ima_growth() before the latest quote.
  bool watches_ima_ = false;
  bool has_ima_timer_ = false;
  std::set<std::string> paths_for_recent_tokens_;
  host_status status_;
  std::vector<reply<host_status>> waiting_;
  std::optional<predicted_boot> next_boot_; ///< announced, and not answered yet
  std::vector<reply<next_boot_answer>> announcers_;
  bool replacing_token_ = false;  ///< the token is no longer valid, and an attestation is running
  std::vector<reply<void>> held_; ///< resume the calls that wait for its end
  async_scope attempt_;           ///< owns the running attempt
  async_scope requests_;          ///< owns the coroutines that answer requests to the agent
};

} // namespace custos::host
