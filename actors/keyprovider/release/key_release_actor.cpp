#include "actors/keyprovider/key_provider_state_actor.hpp"
#include "adapters/jose/jose.hpp"
#include "adapters/jose/jwe_key.hpp"
#include "messages/caf_error.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

namespace custos::keyprovider {

// ---- answers -----------------------------------------------------------------------------------

void key_provider_actor::write_audit(audit_record record,
                                     std::function<void(bool on_record)> then) {
  // Both handlers own the callback; exactly one of them runs.
  auto shared = std::make_shared<std::function<void(bool)>>(std::move(then));
  request(deps_.audit, std::chrono::seconds(deps_.limits.audit_timeout_s),
          audit_append{std::move(record)})
      .then([shared](const audit_appended&) { (*shared)(true); },
            [shared](const caf::error&) { (*shared)(false); });
}

void key_provider_actor::finish(const job_ptr& j, result<key_released> outcome,
                                std::optional<std::string> why) {
  in_flight_.insert(j); // so that a stop answers it, too
  const auto answer = [this, j](result<key_released> recorded) {
    j->answer(std::move(recorded));
    in_flight_.erase(j);
  };
  answer_after_audit(std::bind_front(&key_provider_actor::write_audit, this), std::move(j->record),
                     std::move(outcome), deps_.limits.retry_after_s, answer, std::move(why));
}

/// The gate, for all operations. A job that did not pass is already being refused.
template <class Call>
bool key_provider_actor::pass(const job_ptr& j, const Call& call, std::string action) {
  const auto now = deps_.now();
  j->config = current_config();
  auto granted = deps_.fast_path->admit(call, j->config, now);
  j->record = record_of(call, std::move(action),
                        granted ? granted->host : deps_.fast_path->host_of(call.caller, now));
  if (!granted) {
    refuse(j, std::move(granted).failure());
    return false;
  }
  if (in_flight_.size() >= deps_.limits.calls_in_flight_max) {
    auto e = make_error(errc::overloaded, "too many calls wait for key servers");
    e.retry_after_s = deps_.limits.retry_after_s;
    refuse(j, std::move(e));
    return false;
  }
  j->who = *std::move(granted);
  j->label = call.caller.label;
  j->provider = &j->config->key_providers.find(call.provider)->second; // the gate saw it
  in_flight_.insert(j);
  return true;
}
template bool key_provider_actor::pass(const job_ptr& j, const rewrap_keys& call,
                                       std::string action);

// ---- generate ----------------------------------------------------------------------------------

caf::result<key_released> key_provider_actor::on_generate(const generate_key& call) {
  auto j = std::make_shared<key_job>();
  auto promise = make_response_promise<key_released>();
  j->answer = deliver_to(promise);
  if (!pass(j, call, "key.generate"))
    return promise;
  seal(j, call.context,
       std::make_shared<const crypto::secret_bytes>(crypto::random_secret(call.key_bytes)), true);
  return promise;
}

void key_provider_actor::seal(const job_ptr& j, const bytes& context, crypto::secret_ptr key,
                              bool to_host) {
  auto session = session_of(j->provider->name);
  if (!session)
    return refuse(j, std::move(session).failure());
  if (j->provider->primary_key_id.empty())
    return refuse(j, make_error(errc::unavailable, "the provider has no primary key yet"));
  seal_under(*session, j->to_seal(context, key),
             [this, j, context, key, to_host](result<sealed_key> sealed) {
               finish(j, deps_.fast_path->release_sealed(*j, std::move(sealed), context, *key,
                                                         to_host, deps_.now()));
             });
}

// ---- decrypt -----------------------------------------------------------------------------------

caf::result<key_released> key_provider_actor::on_decrypt(const decrypt_key& call) {
  auto j = std::make_shared<key_job>();
  auto promise = make_response_promise<key_released>();
  j->answer = deliver_to(promise);
  if (!pass(j, call, "key.decrypt"))
    return promise;
  if (auto begun = open(j, call); !begun)
    refuse(j, std::move(begun).failure());
  return promise;
}

result<void> key_provider_actor::open(const job_ptr& j, const decrypt_key& call) {
  CUSTOS_TRY(auto parsed, parse_ciphertext(call.ciphertext));
  CUSTOS_TRY(auto judged, j->to_open(std::move(parsed), call));
  CUSTOS_TRY(const auto session, session_of(call.provider));
  const auto what = std::make_shared<const key_to_open>(std::move(judged));
  open_under(session, what,
             [this, j, what, ciphertext = call.ciphertext](result<crypto::secret_bytes> key,
                                                           std::string why) {
               if (!key) {
                 deps_.fast_path->register_refusal(*j, {ciphertext, what->context}, key.failure());
                 return finish(j, std::move(key).failure(), std::move(why));
               }
               finish(j, deps_.fast_path->release_opened(*j, *what, ciphertext, *key, deps_.now()));
             });
  return {};
}

// ---- encrypt -----------------------------------------------------------------------------------

/// The host's own key material, out of the JWE it came in.
result<crypto::secret_ptr> key_provider_actor::open_own_key(const encrypt_key& call) const {
  CUSTOS_TRY(const auto kid, jose::key_id_of_jwe(call.jwe));
  const auto own = deps_.encryption_key(kid);
  if (!own) {
    auto e = field_error(errc::invalid_argument, "/jwe",
                         "the JWE is to a key that is not this service's, or not any more; see "
                         "GET /keys/v1/encryption-key");
    e.check = "encryption-key";
    return e;
  }
  CUSTOS_TRY(auto key, jose::decrypt_ecdh_es_a256kw(*own, call.jwe));
  if (key.size() < kek_bytes_min || key.size() > kek_bytes_max) {
    auto e = field_error(errc::invalid_argument, "/jwe", "a key has 16 to 64 bytes");
    e.check = "gate-request";
    return e;
  }
  return std::make_shared<const crypto::secret_bytes>(std::move(key));
}

caf::result<key_encrypted> key_provider_actor::on_encrypt(const encrypt_key& call) {
  auto j = std::make_shared<key_job>();
  auto promise = make_response_promise<key_encrypted>();
  j->answer = [answer = deliver_to(promise)](result<key_released> r) {
    answer(r ? result<key_encrypted>(key_encrypted{std::move(r->ciphertext)})
             : std::move(r).failure());
  };
  if (!pass(j, call, "key.encrypt"))
    return promise;
  auto key = open_own_key(call);
  if (!key) {
    auto e = std::move(key).failure();
    // A token in a body is a field of the request like any other: its sender is known.
    if (e.code == errc::token_invalid)
      e.code = errc::invalid_argument;
    e.field = "/jwe";
    refuse(j, std::move(e));
    return promise;
  }
  seal(j, call.context, *std::move(key), false);
  return promise;
}

// ---- list --------------------------------------------------------------------------------------

caf::result<std::vector<provider_status>> key_provider_actor::on_list(const list_providers& call) {
  const auto now = deps_.now();
  auto listed = deps_.fast_path->admit(call, current_config(), now);
  if (listed) {
    std::vector<provider_status> out;
    for (const auto& provider : listed->providers) {
      const auto known = sessions_.find(provider);
      out.push_back(known == sessions_.end()
                        ? provider_status{provider, "ok", "not used yet on this node"}
                        : known->second->status());
      const auto& configured = applied_->key_providers.find(provider)->second;
      out.back().primary_key = primary_key_name(configured.primary_key_id);
      out.back().assigns_owners =
          !configured.owners.new_keys.empty() && configured.owners.new_keys != "shared";
    }
    return out;
  }
  auto promise = make_response_promise<std::vector<provider_status>>();
  const auto& e = listed.failure();
  write_audit({actor_name(deps_.fast_path->host_of(call.caller, now)), call.caller.remote,
               call.action, "", std::string(to_string(e.code)), refusal_detail(e)},
              [promise, e](bool) mutable { promise.deliver(to_caf(e)); });
  return promise;
}

} // namespace custos::keyprovider
