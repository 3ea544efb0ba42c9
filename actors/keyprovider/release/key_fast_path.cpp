#include "actors/keyprovider/release/key_fast_path.hpp"

#include "actors/keyprovider/release/sealing.hpp"

#include <utility>

namespace custos::keyprovider {

key_fast_path::key_fast_path(key_fast_path_dependencies given)
    : deps_(std::move(given)), gate_(deps_.check_token, deps_.gate, deps_.last_seen_state),
      config_(deps_.config) {}

gate& key_fast_path::current_gate() {
  if (deps_.token_keys_generation)
    if (const auto present = deps_.token_keys_generation(); present != token_keys_seen_) {
      token_keys_seen_ = present;
      gate_.forget_verdicts();
    }
  return gate_;
}

std::string key_fast_path::host_of(const key_caller& caller, std::int64_t now) const {
  const std::lock_guard guard(mutex_);
  return gate_.host_of(caller, now);
}

void key_fast_path::offer(const std::string& provider, ready_keys_ptr keys) {
  const std::lock_guard guard(mutex_);
  ready_[provider] = std::move(keys);
}

void key_fast_path::withdraw(const std::string& provider) {
  const std::lock_guard guard(mutex_);
  ready_.erase(provider);
}

void key_fast_path::agree_with(config_ptr config) {
  const std::lock_guard guard(mutex_);
  agreed_ = std::move(config);
}

/// Looks for the primary key with `find`, and only if it is there asks the gate: a call counts for
/// the host's rate once, wherever it is served. False: it is not served here.
template <class Call, class Find>
bool key_fast_path::receive(served_call& v, const Call& call, std::string action, std::int64_t now,
                            Find find) {
  std::string host;
  {
    const std::lock_guard guard(mutex_);
    v.config = config_.get();
    if (v.config != agreed_)
      return false;
    const auto ready = ready_.find(call.provider);
    const auto provider = v.config->key_providers.find(call.provider);
    if (ready == ready_.end() || provider == v.config->key_providers.end())
      return false;
    v.provider = &provider->second;
    v.primary_key = find(*ready->second, *v.provider);
    if (!v.primary_key)
      return false;
    v.who = current_gate().admit(call, v.config, now);
    host = v.who ? v.who->host : gate_.host_of(call.caller, now);
  }
  v.record = record_of(call, std::move(action), std::move(host));
  return true;
}

/// Answers once the outcome is on record. A key that cannot be put there does not leave.
void key_fast_path::release(served_call& v, result<key_released> outcome,
                            const key_done& done) const {
  v.record.outcome = outcome ? "ok" : std::string(to_string(outcome.failure().code));
  if (!outcome)
    v.record.detail = refusal_detail(outcome.failure());
  deps_.write_audit(std::move(v.record),
                    [done, outcome = std::move(outcome),
                     retry_after_s = deps_.retry_after_s](bool on_record) mutable {
                      if (outcome && !on_record)
                        return done(not_on_record(retry_after_s));
                      done(std::move(outcome));
                    });
}

bool key_fast_path::generate(const generate_key& call, const key_done& done) {
  const auto now = deps_.now();
  served_call v;
  if (!receive(v, call, "key.generate", now, [now](const ready_keys& keys, const key_provider& p) {
        return keys.to_seal(p, now);
      }))
    return false;
  const auto make = [&]() -> result<key_released> {
    CUSTOS_TRY(const grant who, std::move(v.who));
    const auto key =
        std::make_shared<const crypto::secret_bytes>(crypto::random_secret(call.key_bytes));
    const auto& p = *v.provider;
    CUSTOS_TRY(auto sealed,
               seal_here({p.name, p.primary_key_id, p.mode, call.context, key, who.new_owner},
                         *v.primary_key));
    v.record.detail = key_detail(sealed.identity, sealed.ciphertext) +
                      " bytes=" + std::to_string(call.key_bytes) + owner_detail(p, who.new_owner);
    CUSTOS_TRY(auto jwe, jwe_for(who, *key, now));
    return key_released{std::move(sealed.ciphertext), std::move(jwe)};
  };
  release(v, make(), done);
  return true;
}

bool key_fast_path::decrypt(const decrypt_key& call, const key_done& done) {
  // Read before the gate to see which key it needs; what is wrong with it is told behind the gate,
  // by the actor.
  auto parsed = parse_ciphertext(call.ciphertext);
  if (!parsed || parsed->identity.algorithm != wrap_algorithm::local_kwp)
    return false;
  const auto now = deps_.now();
  served_call v;
  if (!receive(v, call, "key.decrypt", now, [&](const ready_keys& keys, const key_provider&) {
        return keys.to_open(parsed->identity.primary_key_id, now);
      }))
    return false;
  const auto open = [&]() -> result<key_released> {
    CUSTOS_TRY(const grant who, std::move(v.who));
    CUSTOS_CHECK(judge_for({*v.config, *v.provider, who.host, who.tpm}, *parsed, call.context));
    v.record.detail = key_detail(parsed->identity, call.ciphertext) +
                      owner_detail(*v.provider, owner_of(parsed->identity));
    const key_to_open what{*std::move(parsed), call.context};
    CUSTOS_TRY(const auto key, open_here(what, *v.primary_key));
    if (deps_.uses)
      deps_.uses->count(call.provider, what.parsed.identity.primary_key_id, counted_use::decrypt,
                        now);
    CUSTOS_TRY(auto jwe, jwe_for(who, key, now));
    return key_released{call.ciphertext, std::move(jwe), v.provider->limits.days_without_node};
  };
  release(v, open(), done);
  return true;
}

} // namespace custos::keyprovider
