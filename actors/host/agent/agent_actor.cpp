#include "actors/host/agent/agent_actor.hpp"

#include "actors/attestation/verifier/ticket.hpp"
#include "actors/host/agent/attempt_clock.hpp"
#include "actors/host/agent/attempt_policy.hpp"
#include "actors/host/agent/enrolment.hpp"
#include "actors/host/agent/evidence_form.hpp"
#include "actors/host/agent/judged_ima.hpp"
#include "actors/host/agent/node_caller.hpp"
#include "actors/host/agent/service_clients.hpp"
#include "actors/host/agent/transport.hpp"
#include "actors/host/tpm/logs.hpp"
#include "actors/protocol/ak_certificate.hpp"
#include "actors/protocol/wire.hpp"
#include "adapters/jose/jose.hpp"
#include "messages/caf_error.hpp"
#include "messages/config_commands.hpp"

#include <map>

namespace custos::host {

namespace {

/// Linux lets a TPM take 300 s for one key; the agent may need two.
constexpr std::chrono::seconds tpm_budget{600};
/// With a silent node, before the next one is asked beside it. Evidence may be long, and all of it
/// is judged wherever it goes.
constexpr std::chrono::milliseconds patience{300};
constexpr std::chrono::milliseconds evidence_patience{2000};
/// How long a key request waits for a new token. The kept keys give the agent 20 s in all.
constexpr std::chrono::seconds new_token_patience{15};
constexpr const char* waits_for_keys =
    "waiting for the TPM to load or make its keys, which takes some TPMs minutes";

class agent_actor : public host_agent_api::base {
public:
  agent_actor(caf::actor_config& config, agent_dependencies given)
      : host_agent_api::base(config), deps_(std::move(given)), clients_(deps_.host, deps_.connect),
        nodes_(deps_.host, as_owner()) {
    set_default_handler(caf::drop);
  }
  const char* name() const override { return "host_agent"; }

  /// A promise that is kept would keep this actor, too.
  void on_exit() override {
    const auto stopping = make_error(errc::cancelled, "the agent is stopping");
    for (auto& promise : waiting_)
      promise.deliver(to_caf(stopping));
    waiting_.clear();
    answer_announcement(stopping);
    for (auto& [id, held] : std::exchange(held_, {}))
      held.finish(stopping);
  }

  host_agent_api::behavior_type make_behavior() override {
    begin_status();
    judged_ = load_judged_ima(*deps_.store);
    auto kept = load_applied(*deps_.store);
    if (!kept)
      fail(kept.failure());
    else if (kept->applications != 0)
      use(*std::move(kept));
    return {
        [this](apply_host_services& a) { return apply(std::move(a)); },
        [this](const clear_host_services&) { return clear(); },
        [this](const get_host_status&) -> caf::result<host_status> { return current_status(); },
        [this](const attest_now&) -> caf::result<host_status> {
          auto promise = make_response_promise<host_status>();
          waiting_.push_back(promise);
          policy_.begin_anew();
          begin();
          return promise;
        },
        [this](announce_boot& a) { return announce(std::move(a.next)); },
        [this](const request_key& r) { return ask_for_key(r); },
        [this](call_key_service& c) { return forward(std::move(c)); },
        [this](const tick& t) {
          if (t.id == timer_)
            wake();
        },
        [](const deferred_call& call) { (*call.run)(nullptr); },
    };
  }

private:
  using answered = node_caller::answered;

  /// A call to the key service, which is repeated at most once with a new token.
  struct key_call {
    call_key_service call;
    std::function<void(result<std::string>)> finish;
    std::optional<error> refusal = {}; ///< the gate's answer to the first try
  };

  // ---- configuration

  caf::result<services_applied> apply(apply_host_services asked) {
    auto to = application_of(applied_, std::move(asked), deps_.now());
    if (!to)
      return to_caf(to.failure());
    const bool leaves = to->next.services.attestation.empty() && to->next.services.kms.empty();
    if (leaves)
      if (auto erased = erase_enrolment(*deps_.store); !erased)
        return to_caf(erased.failure());
    const auto& now = applied_.services;
    if (to->changed || to->next.services.revision != now.revision ||
        to->next.services.coordinator != now.coordinator)
      if (auto saved = save_applied(*deps_.store, to->next); !saved)
        return to_caf(saved.failure());
    if (to->changed) {
      use(std::move(to->next));
    } else {
      applied_ = std::move(to->next);
      tell_applied();
    }
    return services_applied{applied_.services.revision, applied_.fingerprint, to->changed};
  }

  caf::result<services_applied> clear() {
    for (const auto erase : {&erase_enrolment, &erase_judged_ima, &erase_applied})
      if (auto erased = erase(*deps_.store); !erased)
        return to_caf(erased.failure());
    const bool changed = applied_.fingerprint != applied_services{}.fingerprint;
    applied_ = {};
    be_unconfigured();
    return services_applied{0, applied_.fingerprint, changed};
  }

  void tell_applied() {
    status_.services_revision = applied_.services.revision;
    status_.services_fingerprint = applied_.fingerprint;
  }

  void begin_status() {
    status_ = {};
    status_.host = deps_.host;
    status_.state = "unconfigured";
    tell_applied();
  }

  void be_unconfigured() {
    clients_.renew();
    drop_token();
    enrolled_.reset();
    judged_ = {};
    ++attempt_;
    ++timer_;
    busy_ = false;
    begin_status();
    settle(); // whoever waits for an attempt: there will be none
  }

  void use(applied_services next) {
    const bool attests_as_before = next.services.attestation == applied_.services.attestation;
    applied_ = std::move(next);
    if (applied_.services.attestation.empty() && applied_.services.kms.empty())
      return be_unconfigured();
    tell_applied();
    if (attests_as_before && !applied_.services.attestation.empty())
      return changed(); // other key services take the same token
    clients_.renew();   // other anchors, another connection, another key
    if (enrolled_ && enrolled_->authority != authority())
      enrolled_.reset(); // the certificate is of another trust authority
    drop_token();
    status_.state = "attesting";
    policy_ = {};
    ++attempt_;
    busy_ = false;
    release_held();
    schedule(0);
  }

  // ---- time

  void schedule(std::int64_t after_s) {
    clock_.plan(deps_.now(), after_s);
    sleep();
  }

  void sleep() {
    status_.next_attempt = clock_.due();
    ++timer_;
    delayed_send(this, std::chrono::seconds(clock_.sleep(deps_.now())), tick{timer_});
  }

  void wake() {
    if (clock_.woke(deps_.now(), crypto::random_bytes(1)[0]))
      return begin();
    sleep();
  }

  [[nodiscard]] bool has_token() const {
    return !token_.empty() && token_expires_ > deps_.clock->now();
  }

  /// The status as of now: a token ends without anybody telling.
  host_status current_status() const {
    auto out = status_;
    if (out.state == "attested" && !has_token()) {
      out.state = "failed";
      if (out.error.empty())
        out.error = "the token has expired";
    }
    return out;
  }

  void changed() {
    if (deps_.report)
      deps_.report(status_);
  }

  void fail(const error& e) {
    ++attempt_; // late answers of this attempt count no more
    busy_ = false;
    // What was judged before counts no more: another policy, a node that does not know of it. The
    // log is sent from its start, at once, but not again and again.
    if (e.check == "ima-log" && e.retryable && std::exchange(judged_, {}).entries != 0 &&
        !std::exchange(sent_anew_, true))
      return begin();
    sent_anew_ = false;
    const auto then = policy_.failed(e, crypto::random_bytes(1)[0]);
    if (then.forget_enrolment)
      forget_enrolment();
    if (then.drop_token)
      drop_token();
    status_.state = has_token() ? status_.state : "failed";
    tell(e);
    schedule(then.wait_s);
    settle();
  }

  void tell(const error& e) {
    status_.error = e.message;
    status_.check = e.check;
    status_.pcr = e.pcr;
    status_.event = e.event;
    status_.retryable = e.retryable;
  }

  void drop_token() {
    token_.clear();
    token_expires_ = 0;
    if (deps_.publish)
      deps_.publish({});
  }

  void settle() {
    changed();
    for (auto& promise : waiting_)
      promise.deliver(status_);
    waiting_.clear();
    release_held();
    answer_announcement(
        make_error(errc::unavailable, "the host is not attested: " + status_.error));
  }

  // ---- the next boot

  /// It goes with evidence of the present boot, so that only a host in a good state changes what is
  /// accepted of it. The newest counts: it tells what the files are now.
  caf::result<next_boot_answer> announce(predicted_boot next) {
    auto promise = make_response_promise<next_boot_answer>();
    next_boot_ = std::move(next);
    announcers_.push_back(promise);
    policy_.begin_anew();
    busy_ = false; // the attempt that runs may have sent its evidence already
    begin();
    return promise;
  }

  void answer_announcement(const result<next_boot_answer>& answer) {
    next_boot_.reset();
    for (auto& promise : std::exchange(announcers_, {}))
      if (answer)
        promise.deliver(*answer);
      else
        promise.deliver(to_caf(answer.failure()));
  }

  // ---- HTTP

  static deferred_call to_call(std::function<void()> go_on) {
    return {std::make_shared<std::function<void(caf::event_based_actor*)>>(
        [go_on = std::move(go_on)](caf::event_based_actor*) { go_on(); })};
  }

  node_caller::owner as_owner() {
    node_caller::owner out;
    // From the client's threads into this actor, if it is still there.
    out.run = [self = caf::weak_actor_ptr(ctrl())](std::function<void()> go_on) {
      if (auto strong = caf::actor_cast<caf::strong_actor_ptr>(self))
        caf::anon_send(caf::actor_cast<caf::actor>(strong), to_call(std::move(go_on)));
    };
    out.run_after = [this](std::chrono::milliseconds delay, std::function<void()> go_on) {
      delayed_send(this, delay, to_call(std::move(go_on)));
    };
    out.now = [this] { return clock().now(); };
    return out;
  }

  void ask_attester(std::string path, std::string body, std::chrono::milliseconds wait,
                    answered finish) {
    auto nodes = clients_.to(attesters());
    if (!nodes)
      return fail(nodes.failure());
    nodes_.ask({"POST", std::move(path), std::move(body), {}, wait}, *std::move(nodes),
               std::move(finish));
  }

  [[nodiscard]] const std::vector<used_service>& attesters() const {
    return applied_.services.attestation;
  }

  /// Goes on with the decoded answer, or fails the attempt. Answers of an older attempt are
  /// dropped.
  template <class T>
  answered expect(result<T> (*decode)(std::string_view), std::function<void(T)> go_on) {
    return [this, attempt = attempt_, decode, go_on = std::move(go_on)](result<http::response> r,
                                                                        const std::string& node) {
      if (attempt != attempt_)
        return;
      attester_ = node;
      if (!r)
        return fail(r.failure());
      if (r->status != 200)
        return fail(http::error_of(*r));
      auto value = decode(r->body);
      if (!value)
        return fail(value.failure());
      go_on(*std::move(value));
    };
  }

  template <class Answer, class Message>
  void ask_tpm(Message message, std::function<void(Answer)> go_on) {
    const auto attempt = attempt_;
    request(deps_.tpm, tpm_budget, std::move(message))
        .then(
            [this, attempt, go_on](Answer& a) {
              if (attempt == attempt_)
                go_on(std::move(a));
            },
            [this, attempt](const caf::error& e) {
              if (attempt != attempt_)
                return;
              status_.notice.clear();
              auto why = from_caf(e);
              if (why.code == errc::timeout)
                why.message = "the TPM did not answer within " +
                              std::to_string(tpm_budget.count()) +
                              " s; a key that it still makes is there for the next attempt";
              fail(why);
            });
  }

  // ---- the attempt, step by step

  void begin() {
    if (attesters().empty()) {
      status_.state = "unconfigured";
      status_.error = "no attestation service is configured";
      return settle();
    }
    if (busy_)
      return;
    busy_ = true;
    ++attempt_;
    if (token_.empty() && status_.check.empty()) // a refusal stands until it is taken back
      status_.state = "attesting";
    if (auto ready = clients_.prepare(deps_.now()); !ready)
      return fail(ready.failure());
    find_enrolment();
    if (!enrolled_)
      return ask_for_keys();
    if (!ak_name_.empty())
      return challenge_step();
    ask_tpm<tpm_identity>(get_tpm_identity{true}, [this](tpm_identity i) { recognise(i); });
  }

  // ---- enrolment

  void ask_for_keys() {
    status_.notice = waits_for_keys;
    ask_tpm<tpm_identity>(get_tpm_identity{}, [this](tpm_identity i) { enrol(std::move(i)); });
  }

  [[nodiscard]] std::string authority() const {
    return authority_of(anchors_of(attesters()), deps_.host);
  }

  /// The kept certificate counts if this trust authority issued it and its time is not up.
  void find_enrolment() {
    const auto now = deps_.clock->now();
    if (!enrolled_) {
      enrolled_ = load_enrolment(*deps_.store);
      renewal_ = enrolled_ ? renew_at(*enrolled_, crypto::random_bytes(1)[0]) : 0;
    }
    const bool is_due = enrolled_ && (now >= renewal_ || now < enrolled_->not_before);
    if (enrolled_ && (enrolled_->authority != authority() || (is_due && deps_.renews_certificate)))
      enrolled_.reset();
  }

  /// A certificate for a key that the TPM no longer has is of no use.
  void recognise(const tpm_identity& identity) {
    set_ak_name(identity.ak_name);
    if (enrolled_ && enrolled_->ak_name == identity.ak_name)
      return challenge_step();
    forget_enrolment();
    ask_for_keys();
  }

  void set_ak_name(const bytes& name) {
    ak_name_ = name;
    status_.ak_name = crypto::hex(name);
  }

  void forget_enrolment() {
    enrolled_.reset();
    // Not erased, it would be found again at a restart, and refused again: no harm.
    static_cast<void>(erase_enrolment(*deps_.store));
  }

  void enrol(tpm_identity identity) {
    status_.notice.clear();
    set_ak_name(identity.ak_name);
    attestation_key_request r;
    r.host = deps_.host;
    r.ek_certificate = std::move(identity.ek_certificate);
    r.ek_intermediates = std::move(identity.ek_intermediates);
    r.ek_public = std::move(identity.ek_public);
    r.ak_public = std::move(identity.ak_public);
    ask_attester("/attestation/v1/attestation-keys", gateway::encode_attestation_key_request(r),
                 patience,
                 expect<attestation_key_issued>(
                     gateway::decode_attestation_key_issued, [this](attestation_key_issued issued) {
                       activate_credential c{issued.credential_blob, issued.encrypted_secret};
                       ask_tpm<credential_activated>(std::move(c),
                                                     [this, issued](const credential_activated& a) {
                                                       take_certificate(*a.secret, issued);
                                                     });
                     }));
  }

  void take_certificate(const crypto::secret_bytes& secret, const attestation_key_issued& issued) {
    auto der =
        attestation::decrypt_ak_certificate(secret.reveal_secret(), issued.encrypted_certificate);
    if (!der)
      return fail(der.failure());
    auto fresh = read_enrolment(*std::move(der), ak_name_, authority());
    if (!fresh)
      return fail(fresh.failure());
    if (auto saved = save_enrolment(*deps_.store, *fresh); !saved)
      return fail(saved.failure());
    enrolled_ = *std::move(fresh);
    renewal_ = renew_at(*enrolled_, crypto::random_bytes(1)[0]);
    challenge_step();
  }

  // ---- quote and token

  void challenge_step() {
    ask_attester("/attestation/v1/challenges", "{}", patience,
                 expect<challenge>(gateway::decode_challenge,
                                   [this](challenge c) { quote_step(std::move(c)); }));
  }

  void quote_step(challenge c) {
    auto thumbprint = jose::thumbprint_digest(clients_.transport());
    if (!thumbprint)
      return fail(thumbprint.failure());
    make_quote wanted{to_bytes(attestation::quote_binding(c.nonce, *thumbprint))};
    wanted.banks = c.banks;
    const bool takes_receipts = !c.banks.empty();
    if (next_boot_ && !c.takes_next_boot)
      answer_announcement(make_error(errc::unsupported,
                                     "the nodes are of an earlier release, which takes no "
                                     "announcements: upgrade them"));
    if (judged_.ak_name == ak_name_ &&
        (takes_receipts ? !judged_.receipt.empty() : judged_.node == attester_)) {
      wanted.ima_first = judged_.entries;
      wanted.ima_resets = judged_.resets;
    }
    ask_tpm<quote_made>(std::move(wanted), [this, ticket = c.ticket, takes_receipts](quote_made q) {
      evidence_step(std::move(q), ticket, takes_receipts);
    });
  }

  void evidence_step(quote_made q, const std::string& ticket, bool takes_receipts) {
    status_.boot = q.boot;
    status_.notice = q.event_log.empty() ? no_event_log : "";
    if (q.ak_name != ak_name_) { // the TPM was cleared since: its new key is not enrolled yet
      set_ak_name(q.ak_name);
      forget_enrolment();
      return fail(make_error(errc::tpm_failure, "the attestation key is another one than before"));
    }
    if (q.ima_first == 0)
      judged_ = {};
    evidence e;
    e.host = deps_.host;
    e.ticket = ticket;
    e.ak_certificate = enrolled_->certificate;
    e.quote = std::move(q.quote);
    e.signature = std::move(q.signature);
    e.pcrs = std::move(q.pcrs);
    e.event_log = std::move(q.event_log);
    e.transport_key = clients_.transport().spki_der();
    e.ima_log = std::move(q.ima_log);
    e.ima_first = q.ima_first;
    e.ima_more = q.ima_more;
    if (q.ima_first != 0 && takes_receipts)
      e.ima_receipt = judged_.receipt;
    e.os_log = std::move(q.os_log);
    e.reporting = static_cast<bool>(deps_.publish);
    if (!e.ima_more)
      e.next_boot = next_boot_;
    const auto form = forms_.shortest_for(e);
    send_evidence(std::move(e), form);
  }

  void send_evidence(evidence given, evidence_form form) {
    auto body = body_of(given, form);
    if (!body)
      return fail(body.failure());
    const auto e = std::make_shared<evidence>(std::move(given));
    auto judged = expect<attestation_granted>(gateway::decode_attestation_granted,
                                              [this, e, form](attestation_granted g) {
                                                forms_.granted(*e, form);
                                                granted(std::move(g));
                                              });
    ask_attester(path_of(form), *std::move(body), evidence_patience,
                 [this, attempt = attempt_, e, longer = longer_than(form),
                  judged = std::move(judged)](result<http::response> r, const std::string& node) {
                   if (attempt == attempt_ && r && r->status == 404 && longer)
                     return send_evidence(std::move(*e), *longer);
                   judged(std::move(r), node);
                 });
  }

  void remember_judged(const attestation_granted& g) {
    judged_ = {ak_name_, status_.boot ? status_.boot->reset_count : 0, g.ima_entries, g.ima_receipt,
               attester_};
    if (!g.ima_receipt.empty()) // not kept, it is only sent and judged once more
      static_cast<void>(save_judged_ima(*deps_.store, judged_));
  }

  /// The next part of a long IMA log goes with a quote of its own.
  void part_judged(const attestation_granted& g) {
    if (g.ima_entries <= judged_.entries)
      return fail(make_error(errc::malformed, "the node judged nothing of the IMA log's part that "
                                              "it was sent"));
    remember_judged(g);
    status_.notice = "IMA log: " + std::to_string(g.ima_entries) +
                     " entries have been judged so far, more follow";
    changed();
    challenge_step();
  }

  void granted(attestation_granted g) {
    if (g.token.empty())
      return part_judged(g);
    if (g.expires <= deps_.now()) { // the node's clock may be the wrong one: ask another, once
      nodes_.avoid(attester_);
      if (attesters().size() > 1 && std::exchange(doubted_attempt_, attempt_) != attempt_)
        return challenge_step();
    }
    deps_.clock->set_from_token(g.token);
    const auto now = deps_.clock->now();
    if (g.expires <= now)
      return fail(make_error(errc::token_invalid, "the token had expired when it came: compare the "
                                                  "clocks of host and node"));
    busy_ = false;
    policy_.granted();
    sent_anew_ = false;
    for (const auto& s : attesters())
      if (url_of(s) == attester_)
        token_group_ = s.group;
    remember_judged(g);
    if (deps_.publish)
      deps_.publish(g.reporting_token);
    token_ = std::move(g.token);
    token_expires_ = g.expires;
    status_.state = "attested";
    status_.image = g.image;
    status_.image_version = g.image_version;
    status_.token_expires = g.expires;
    status_.last_attested = now;
    tell({});
    if (g.next_boot)
      answer_announcement(*g.next_boot);
    else if (next_boot_)
      answer_announcement(make_error(errc::unsupported, "the node said nothing of the next boot"));
    const auto refresh = refresh_at(now, g.expires, crypto::random_bytes(1)[0]);
    // A token may last longer than the certificate of the key, which is renewed by an attempt.
    schedule((renewal_ > now ? std::min(refresh, renewal_) : refresh) - now);
    settle();
  }

  // ---- keys

  caf::result<key_ready> ask_for_key(const request_key& r) {
    if (!is_object_name(r.provider)) // it becomes part of a path
      return to_caf(field_error(errc::invalid_argument, "/provider",
                                "expected the name of a trusted key provider"));
    const bool generate = r.ciphertext.empty();
    const auto path = "/keys/v1/providers/" + r.provider + (generate ? "/generate" : "/decrypt");
    auto body = generate ? gateway::encode_generate(r.key_bytes, r.context, r.owner)
                         : gateway::encode_decrypt(r.ciphertext, r.context);
    auto promise = make_response_promise<key_ready>();
    // The key comes encrypted to the transport key of now, whichever is in force when it is there.
    ask_key_service({"POST", path, std::move(body)}, [finish = deliver_to(promise),
                                                      transport = clients_.transport()](
                                                         const result<std::string>& answer) {
      finish(answer ? open_released(transport, *answer) : result<key_ready>(answer.failure()));
    });
    return promise;
  }

  caf::result<key_service_answer> forward(call_key_service c) {
    auto promise = make_response_promise<key_service_answer>();
    ask_key_service(std::move(c), [finish = deliver_to(promise)](result<std::string> body) {
      finish(body ? key_service_answer{*std::move(body)}
                  : result<key_service_answer>(body.failure()));
    });
    return promise;
  }

  /// With the token; gives the body of an answer with status 200.
  void ask_key_service(call_key_service c, std::function<void(result<std::string>)> finish) {
    key_call asked{std::move(c), std::move(finish)};
    // Timers stand still while the machine sleeps, so the token can expire without an attempt.
    if (status_.state == "attested" && status_.error.empty() && !has_token() &&
        !std::exchange(replacing_token_, true))
      begin();
    if (replacing_token_)
      return hold(std::move(asked));
    send_key_call(std::move(asked));
  }

  /// Keeps a call until the running attestation ends, or for new_token_patience.
  void hold(key_call asked) {
    held_.emplace(++last_held_, std::move(asked));
    delayed_send(this, new_token_patience, to_call([this, id = last_held_] {
                   if (auto late = held_.extract(id))
                     send_key_call(std::move(late.mapped()));
                 }));
  }

  void release_held() {
    replacing_token_ = false;
    for (auto& [id, held] : std::exchange(held_, {}))
      send_key_call(std::move(held));
  }

  void send_key_call(key_call asked) {
    const auto& finish = asked.finish;
    if (applied_.services.kms.empty())
      return finish(make_error(errc::unavailable, "no key service is configured on this host"));
    if (!has_token())
      return finish(error_without_token(status_, std::move(asked.refusal)));
    const auto services = of_group(applied_.services.kms, token_group_);
    if (services.empty())
      return finish(
          make_error(errc::unavailable, "no key service of the group \"" + token_group_ +
                                            "\", which attested this host, is configured"));
    auto nodes = clients_.to(services);
    if (!nodes)
      return finish(nodes.failure());
    const auto& c = asked.call;
    node_caller::question question{
        c.method, c.path, c.body, {{"Authorization", "Bearer " + token_}}, patience};
    nodes_.ask(std::move(question), *std::move(nodes),
               [this, sent = std::move(asked), token = token_](const result<http::response>& answer,
                                                               const std::string&) {
                 on_key_answer(sent, answer, token);
               });
  }

  void on_key_answer(key_call asked, const result<http::response>& answer,
                     const std::string& token) {
    if (!answer)
      return asked.finish(answer.failure());
    if (answer->status == 200) {
      policy_.key_released();
      return asked.finish(answer->body);
    }
    auto e = http::error_of(*answer);
    const bool repeats = !asked.refusal && is_worth_repeating(e);
    if (wants_new_token(e) && token == token_)
      attest_anew(e);
    if (!repeats)
      return asked.finish(std::move(e));
    asked.refusal = std::move(e);
    if (replacing_token_)
      return hold(std::move(asked));
    send_key_call(std::move(asked)); // with a newer token, if there is one
  }

  void attest_anew(const error& e) {
    if (e.code == errc::token_invalid) // no node takes it: whoever granted it may be at fault
      nodes_.avoid(attester_);
    drop_token();
    status_.state = "attesting";
    tell(e);
    const auto wait_s = policy_.refused_by_gate(crypto::random_bytes(1)[0]);
    replacing_token_ = wait_s == 0 && is_worth_repeating(e);
    if (!replacing_token_)
      schedule(wait_s);
    changed();
    if (replacing_token_)
      begin();
  }

  agent_dependencies deps_;
  applied_services applied_;
  service_clients clients_;
  node_caller nodes_;
  std::string attester_; ///< URL of the node that answered last in an attempt
  attempt_clock clock_;
  attempt_policy policy_;
  std::optional<enrolment> enrolled_;
  std::int64_t renewal_ = 0; ///< when to enrol again
  bytes ak_name_;            ///< empty until the TPM has told
  judged_ima judged_;
  form_chooser forms_;
  bool sent_anew_ = false; ///< the IMA log, from its start, since the last attempt that ended
  std::string token_;
  std::string token_group_; ///< of the service that granted it
  std::int64_t token_expires_ = 0;
  host_status status_;
  std::vector<caf::typed_response_promise<host_status>> waiting_;
  std::optional<predicted_boot> next_boot_; ///< announced, and not answered yet
  std::vector<caf::typed_response_promise<next_boot_answer>> announcers_;
  bool replacing_token_ = false; ///< the token is no longer valid, and an attestation is running
  std::map<std::uint64_t, key_call> held_; ///< the calls that wait for its end
  std::uint64_t last_held_ = 0;
  std::uint64_t attempt_ = 0;
  std::uint64_t doubted_attempt_ = 0; ///< the last one that asked a second node for a token
  std::uint64_t timer_ = 0;
  bool busy_ = false;
};

} // namespace

host_agent_api spawn_agent(caf::actor_system& system, agent_dependencies given) {
  return system.spawn<agent_actor>(std::move(given));
}

} // namespace custos::host
