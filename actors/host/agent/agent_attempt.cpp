// One attempt to attest, from the enrolment to the token. If it is superseded, it ends at the
// co_await where it is suspended.

#include "actors/host/agent/agent_core.hpp"
#include "actors/host/tpm/logs.hpp"
#include "adapters/jose/jose.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/ak_certificate.hpp"
#include "messages/protocol/attestation/quote_binding.hpp"
#include "messages/protocol/gateway/next_boot_wire.hpp"
#include "messages/protocol/gateway/wire.hpp"
#include "messages/tpm_fingerprint.hpp"

namespace custos::host {

template <class Message, class Answer>
async<Answer> agent_core::ask_tpm(const tpm_port<Message, Answer>& port, Message message) {
  auto asked = attempt_.wait<result<Answer>>(std::bind_front(port, std::move(message)));
  auto answer = co_await std::move(asked);
  if (!answer)
    status_.notice.clear();
  co_return answer;
}

async<node_caller::answer> agent_core::ask_attester(const char* path, std::string body,
                                                    std::chrono::milliseconds wait) {
  CUSTOS_CO_TRY(auto nodes, clients_.to(attesters()));
  auto asked = nodes_.ask(attempt_, {"POST", path, std::move(body), {}, wait}, std::move(nodes));
  co_return co_await std::move(asked);
}

/// Notes which node answered, and returns the decoded body. Fails unless the status is 200.
template <class T>
result<T> agent_core::read_answer(result<node_caller::answer> answer,
                                  result<T> (*decode)(std::string_view)) {
  if (!answer)
    return answer.failure();
  attester_ = answer->node;
  CUSTOS_TRY(const auto response, std::move(answer->response));
  if (response.status != 200)
    return http::error_of(response);
  return decode(response.body);
}

async<> agent_core::attempt() {
  CUSTOS_CO_CHECK(clients_.prepare(deps_.now()));
  CUSTOS_CO_CHECK(co_await ensure_enrolment());
  bool asked_second_node = false;
  while (true) {
    auto proved = co_await prove_boot();
    // The others refuse the challenge of a node with a wrong clock.
    if (!proved && proved.failure().check == checks::ticket_expired && attesters().size() > 1 &&
        !std::exchange(asked_second_node, true)) {
      nodes_.avoid(challenger_);
      continue;
    }
    CUSTOS_CO_TRY(auto g, std::move(proved));
    if (g.token.empty()) { // the next part of a long IMA log goes with a quote of its own
      if (g.ima_entries <= judged_.entries)
        co_return make_error(errc::malformed,
                             "the node judged nothing of the IMA log's part that it was sent");
      remember_judged(g);
      status_.notice = "IMA log: " + std::to_string(g.ima_entries) +
                       " entries have been judged so far, more follow";
      report();
      continue;
    }
    if (g.expires <= deps_.now()) { // the node's clock may be the wrong one: ask another, once
      nodes_.avoid(attester_);
      if (attesters().size() > 1 && !std::exchange(asked_second_node, true))
        continue;
    }
    co_return accept_token(std::move(g));
  }
}

/// Enrols unless the kept certificate is from this trust authority, is not due for renewal, and is
/// for the key that the TPM has.
async<> agent_core::ensure_enrolment() {
  const auto now = deps_.clock->now();
  if (!enrolled_) {
    enrolled_ = load_enrolment(*deps_.store);
    renewal_ = enrolled_ ? renew_at(*enrolled_, crypto::random_bytes(1)[0]) : 0;
  }
  const bool is_due = enrolled_ && (now >= renewal_ || now < enrolled_->not_before);
  if (enrolled_ && (enrolled_->authority != authority() || (is_due && deps_.renews_certificate)))
    enrolled_.reset();
  if (enrolled_ && ak_name_.empty()) {
    const get_tpm_identity ak_only{true};
    CUSTOS_CO_TRY(const auto identity, co_await ask_tpm(actor_.identify, ak_only));
    set_ak_name(identity.ak_name);
    if (enrolled_->ak_name != ak_name_)
      forget_enrolment();
  }
  // The certificate names the key, so the TPM need not make it again.
  if (enrolled_ && status_.tpm_fingerprint.empty())
    if (const auto key = attestation::endorsement_key_named_by(enrolled_->certificate))
      set_endorsement_key(*key);
  if (enrolled_)
    co_return result<void>();
  co_return co_await enrol();
}

async<> agent_core::enrol() {
  status_.notice = "waiting for the TPM to load or make its keys, which takes some TPMs minutes";
  const get_tpm_identity both_keys{};
  CUSTOS_CO_TRY(auto identity, co_await ask_tpm(actor_.identify, both_keys));
  status_.notice.clear();
  set_ak_name(identity.ak_name);
  if (const auto area = tpm::parse_public(identity.ek_public)) // Otherwise the node explains it.
    set_endorsement_key(area->key.spki_der());

  attestation_key_request r;
  r.host = deps_.host;
  r.ek_certificate = std::move(identity.ek_certificate);
  r.ek_intermediates = std::move(identity.ek_intermediates);
  r.ek_public = std::move(identity.ek_public);
  r.ak_public = std::move(identity.ak_public);
  auto answer = co_await ask_attester("/attestation/v1/attestation-keys",
                                      gateway::encode_attestation_key_request(r), patience);
  CUSTOS_CO_TRY(const auto issued,
                read_answer(std::move(answer), gateway::decode_attestation_key_issued));

  const activate_credential credential{issued.credential_blob, issued.encrypted_secret};
  CUSTOS_CO_TRY(const auto activated, co_await ask_tpm(actor_.activate, credential));
  CUSTOS_CO_TRY(auto der, attestation::decrypt_ak_certificate(activated.secret->reveal_secret(),
                                                              issued.encrypted_certificate));
  CUSTOS_CO_TRY(auto fresh, read_enrolment(std::move(der), ak_name_, authority()));
  CUSTOS_CO_CHECK(save_enrolment(*deps_.store, fresh));
  enrolled_ = std::move(fresh);
  renewal_ = renew_at(*enrolled_, crypto::random_bytes(1)[0]);
  co_return result<void>();
}

/// Gets a challenge, has the TPM quote it, and returns the node's answer to the evidence.
async<attestation_granted> agent_core::prove_boot() {
  challenged_at_ = actor_.now();
  auto answer = co_await ask_attester("/attestation/v1/challenges", "{}", patience);
  CUSTOS_CO_TRY(const auto c, read_answer(std::move(answer), gateway::decode_challenge));
  challenger_ = attester_;
  CUSTOS_CO_TRY(const auto thumbprint, jose::thumbprint_digest(clients_.transport()));
  if (next_boot_ && !c.takes_boot_menu)
    next_boot_ = gateway::without_menu(*std::move(next_boot_));
  if (next_boot_ && !c.takes_next_boot)
    answer_announcement(make_error(errc::unsupported,
                                   "the nodes are of an earlier release, which takes no "
                                   "announcements: upgrade them"));

  make_quote wanted{to_bytes(attestation::quote_binding(c.nonce, thumbprint))};
  wanted.banks = c.banks;
  wanted.ima_bytes_max = ima_bytes_max_;
  const bool takes_receipts = !c.banks.empty();
  const bool has_software =
      c.judges_software && deps_.measures_software && deps_.measures_software();
  const auto& receipt = has_software ? judged_.software_receipt : judged_.receipt;
  if (judged_.ak_name == ak_name_ &&
      (takes_receipts ? !receipt.empty() : judged_.node == attester_)) {
    wanted.ima_first = judged_.entries;
    wanted.ima_resets = judged_.resets;
  }
  if (deps_.ima_growth)
    quoted_growth_ = deps_.ima_growth();
  CUSTOS_CO_TRY(auto q, co_await ask_tpm(actor_.quote, wanted));
  status_.boot = q.boot;
  status_.boot_state = q.boot_state;
  status_.notice = q.event_log.empty() ? no_event_log : "";
  if (q.ak_name != ak_name_) { // the TPM was cleared since: its new key is not enrolled yet
    set_ak_name(q.ak_name);
    forget_enrolment();
    co_return make_error(errc::tpm_failure, "the attestation key is another one than before");
  }
  if (q.ima_first == 0)
    judged_ = {};

  evidence e;
  e.host = deps_.host;
  e.ticket = c.ticket;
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
  if (has_software)
    e.software_receipt = judged_.software_receipt;
  e.os_log = std::move(q.os_log);
  e.reporting = static_cast<bool>(deps_.publish);
  if (!e.ima_more)
    e.next_boot = next_boot_;
  auto granted = co_await send_evidence(e);
  if (granted && has_software && e.ima_first != 0 && granted->software_receipt.empty() &&
      !std::exchange(sent_anew_, true)) {
    judged_ = {}; // The node cannot continue from the receipt, and needs the whole log.
    co_return co_await prove_boot();
  }
  if (granted || granted.failure().check != checks::evidence_size)
    co_return granted;
  // An administrator has lowered the limits, so the IMA log goes in smaller parts.
  constexpr std::size_t ima_part_bytes_min = 16U << 10U;
  const bool can_shrink = takes_receipts && e.ima_log.size() > ima_part_bytes_min &&
                          granted.failure().field != "/event_log";
  ima_bytes_max_ = can_shrink ? e.ima_log.size() / 2 : SIZE_MAX;
  if (!can_shrink)
    co_return granted;
  co_return co_await prove_boot();
}

/// Begins with the shortest form, and sends the next longer one for as long as nodes answer 404.
async<attestation_granted> agent_core::send_evidence(const evidence& e) {
  for (auto form = forms_.shortest_for(e);; form = *longer_than(form)) {
    CUSTOS_CO_TRY(auto body, body_of(e, form));
    const auto wait = patience_with_evidence(body.size());
    auto answer = co_await ask_attester(path_of(form), std::move(body), wait);
    if (answer && answer->response && answer->response->status == 404 && longer_than(form))
      continue;
    auto granted = read_answer(std::move(answer), gateway::decode_attestation_granted);
    if (granted)
      forms_.granted(e, form);
    if (granted && form == evidence_form::renewal && e.software_receipt) {
      granted->ima_entries = e.ima_first;
      granted->software_receipt = *e.software_receipt;
    }
    co_return granted;
  }
}

/// Adopts the token and schedules its renewal. Fails if it has already expired.
result<void> agent_core::accept_token(attestation_granted g) {
  deps_.clock->set_from_token(g.token);
  const auto now = deps_.clock->now();
  if (g.expires <= now)
    return make_error(errc::token_invalid,
                      "the token had expired when it came: compare the clocks of host and node");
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
  token_challenged_at_ = challenged_at_;
  watch_ima_log(g.ima_entries != 0 || g.software);
  status_.software = g.software;
  status_.state = "attested";
  status_.image = g.image;
  status_.image_version = g.image_version;
  status_.knows_unmarked_initrd = g.knows_unmarked_initrd;
  status_.token_expires = g.expires;
  status_.last_attested = now;
  set_error({});
  if (g.next_boot)
    answer_announcement(*g.next_boot);
  else if (next_boot_)
    answer_announcement(make_error(errc::unsupported, "the node said nothing of the next boot"));
  auto expires = g.expires;
  if (const auto report = time_claim_of(g.reporting_token, "exp"); report && *report > now)
    expires = std::min(expires, *report);
  const auto refresh = refresh_at(now, expires, crypto::random_bytes(1)[0]);
  // A token may last longer than the certificate of the key, which is renewed by an attempt.
  schedule((renewal_ > now ? std::min(refresh, renewal_) : refresh) - now);
  return {};
}

void agent_core::remember_judged(const attestation_granted& g) {
  judged_ = {ak_name_,      status_.boot ? status_.boot->reset_count : 0,
             g.ima_entries, g.ima_receipt,
             attester_,     g.software_receipt};
  if (!g.ima_receipt.empty() ||
      !g.software_receipt.empty()) // not kept, it is only sent and judged once more
    static_cast<void>(save_judged_ima(*deps_.store, judged_));
}

void agent_core::set_endorsement_key(byte_view spki) {
  status_.tpm_fingerprint = short_fingerprint(crypto::hex(crypto::sha256(spki)));
}

void agent_core::set_ak_name(const bytes& name) {
  ak_name_ = name;
  status_.ak_name = crypto::hex(name);
}

void agent_core::forget_enrolment() {
  enrolled_.reset();
  // Not erased, it would be found again at a restart, and refused again: no harm.
  static_cast<void>(erase_enrolment(*deps_.store));
}

} // namespace custos::host
