#include "actors/keyprovider/release/key_fast_path.hpp"

#include "actors/keyprovider/gate/kept_days.hpp"
#include "actors/keyprovider/gate/refusal.hpp"
#include "actors/keyprovider/release/login_token.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"

#include <utility>

namespace custos::keyprovider {

key_to_seal gated_call::to_seal(const bytes& context, crypto::secret_ptr key) const {
  return {provider->name, provider->primary_key_id, provider->mode,
          context,        std::move(key),           who.new_owner};
}

result<key_to_open> gated_call::to_open(kek_ciphertext&& parsed, const decrypt_key& call) {
  CUSTOS_CHECK(judge_for(user(), parsed, call.context));
  record.detail = key_detail(parsed.identity, call.ciphertext) +
                  owner_detail(*provider, owner_of(parsed.identity));
  return key_to_open{std::move(parsed), call.context};
}

key_fast_path::key_fast_path(key_fast_path_dependencies given)
    : deps_(std::move(given)), gate_(std::bind_front(&key_fast_path::check_without_lock, this),
                                     deps_.gate, deps_.last_seen_state),
      config_(deps_.config) {}

gate& key_fast_path::current_gate() {
  if (deps_.token_keys_generation)
    if (const auto present = deps_.token_keys_generation(); present != token_keys_seen_) {
      token_keys_seen_ = present;
      gate_.forget_verdicts();
    }
  return gate_;
}

result<token_facts> key_fast_path::check_without_lock(std::string_view token, std::int64_t now) {
  while (true) {
    const auto token_keys = token_keys_seen_;
    auto facts = [&] {
      mutex_.unlock();
      const std::unique_ptr<std::mutex, void (*)(std::mutex*)> relock(
          &mutex_, [](std::mutex* held) { held->lock(); });
      return deps_.check_token(token, now);
    }();
    current_gate();
    if (token_keys == token_keys_seen_) // Otherwise the token's key may have been taken away.
      return facts;
  }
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

result<key_released> key_fast_path::release_sealed(gated_call& call, result<sealed_key>&& sealed,
                                                   const bytes& context,
                                                   const crypto::secret_bytes& key, bool to_host,
                                                   std::int64_t now) {
  if (!sealed)
    return std::move(sealed).failure();
  CUSTOS_TRY(auto id, unrevoked_id(call, sealed->identity, key));
  call.record.detail = key_detail(sealed->identity, sealed->ciphertext) +
                       " bytes=" + std::to_string(key.size()) +
                       owner_detail(*call.provider, call.who.new_owner);
  call.record.detail.append(" key-id=").append(id);
  CUSTOS_TRY(auto jwe, to_host ? jwe_for(call.who, key, now) : std::string());
  CUSTOS_CHECK(register_key(call, key_sighting::made, std::move(id), sealed->identity,
                            {sealed->ciphertext, context}));
  return key_released{std::move(sealed->ciphertext), std::move(jwe)};
}

result<key_released> key_fast_path::release_opened(gated_call& call, const key_to_open& what,
                                                   const bytes& ciphertext,
                                                   const crypto::secret_bytes& key,
                                                   std::int64_t now) {
  // Every opened key leaves here, and its context has been authenticated.
  if (!call.who.in_initramfs && is_root_volume(what.context))
    CUSTOS_CHECK(deps_.key_register
                     ? deps_.key_register->roots()->check_exempt(call.provider->name, call.who.host)
                     : result<void>(root_key_refusal()));
  auto unrevoked = unrevoked_id(call, what.parsed.identity, key);
  if (!unrevoked)
    register_refusal(call, {ciphertext, what.context}, unrevoked.failure());
  CUSTOS_TRY(auto id, std::move(unrevoked));
  call.record.detail.append(" key-id=").append(id);
  count_use(what, counted_use::decrypt, now);
  CUSTOS_TRY(auto jwe, jwe_for(call.who, key, now));
  CUSTOS_CHECK(register_key(call, key_sighting::opened, std::move(id), what.parsed.identity,
                            {ciphertext, what.context}));
  return key_released{ciphertext, std::move(jwe), call.provider->limits.days_without_node};
}

std::string key_fast_path::id_of(const ciphertext_identity& identity,
                                 const crypto::secret_bytes& key) const {
  constexpr std::size_t id_bytes = 16;
  // The digest has a fixed length and no provider's name has a slash, so the input is unambiguous.
  const auto digest = crypto::hmac_sha256(
      deps_.key_id_secret->reveal_secret(),
      {identity.context_hash, as_bytes(identity.provider), as_bytes("/"), key.reveal_secret()});
  return crypto::hex(byte_view(digest).first(id_bytes));
}

result<std::string> key_fast_path::unrevoked_id(const gated_call& call,
                                                const ciphertext_identity& identity,
                                                const crypto::secret_bytes& key) const {
  auto id = id_of(identity, key);
  const auto& revocations = call.config->key_revocations;
  const auto found = revocations.find(id);
  if (found == revocations.end())
    return id;
  const auto& reason = found->second.reason;
  std::string message = "the key ";
  message.append(id).append(" is revoked").append(reason.empty() ? "" : " (" + reason + ")");
  message.append("; an administrator can reverse that with `custos key unrevoke ").append(id);
  // The check does not start with "gate-", because agents would then discard their token.
  return refusal(errc::forbidden, "key-revoked", message + "`");
}

result<void> key_fast_path::register_key(const gated_call& call, key_sighting what, std::string id,
                                         const ciphertext_identity& identity,
                                         rewrap_item item) const {
  if (!deps_.key_register)
    return {};
  const auto& new_owner = call.provider->owners.new_keys;
  const bool is_up_to_date = identity.primary_key_id == call.provider->primary_key_id &&
                             (owner_of(identity) || new_owner.empty() || new_owner == "shared");
  if (item.label.empty())
    item.label = call.label;
  register_note note{what,
                     call.who.host,
                     std::move(id),
                     std::move(item.ciphertext),
                     std::move(item.context),
                     std::move(item.label),
                     is_up_to_date};
  note.in_initramfs = call.who.in_initramfs;
  return deps_.key_register->add(std::move(note));
}

void key_fast_path::register_refusal(const gated_call& call, rewrap_item item,
                                     const error& why) const {
  const bool may_pass = why.retryable || why.code == errc::unavailable ||
                        why.code == errc::timeout || why.code == errc::overloaded;
  if (!deps_.key_register || may_pass)
    return;
  register_note note{key_sighting::refused,      call.who.host,           "",
                     std::move(item.ciphertext), std::move(item.context), std::move(item.label)};
  if (note.label.empty())
    note.label = call.label;
  // A kept key has a ciphertext of its own, which the host replaces without anybody's help.
  if (decode_key_label(note.label).kept)
    return;
  note.refusal = why.message;
  note.lacks_primary_key = why.code == errc::not_found;
  // Only a node that is leaving refuses the note, and the host's next attempt reaches another.
  [[maybe_unused]] const auto noted = deps_.key_register->add(std::move(note));
}

void key_fast_path::count_use(const key_to_open& what, counted_use use, std::int64_t now) const {
  if (deps_.uses)
    deps_.uses->count(what.parsed.identity.provider, what.parsed.identity.primary_key_id, use, now);
}

/// Looks for the primary key with `find`, and only if it is there asks the gate: a call counts for
/// the host's rate once, wherever it is served. False: it is not served here.
template <class Call, class Find, class Release>
bool key_fast_path::serve(const Call& call, const char* action, const key_done& done, Find find,
                          Release release) {
  const auto now = deps_.now();
  gated_call v;
  std::unique_lock lock(mutex_);
  v.config = config_.get();
  // The ready keys depend only on the providers, so a new host must not send calls to the actor.
  if (!agreed_ || !v.config->key_providers.same_as(agreed_->key_providers))
    return false;
  const auto ready = ready_.find(call.provider);
  const auto provider = v.config->key_providers.find(call.provider);
  if (ready == ready_.end() || provider == v.config->key_providers.end())
    return false;
  v.provider = &provider->second;
  const crypto::secret_ptr primary_key = find(*ready->second, *v.provider, now);
  if (!primary_key)
    return false;
  auto granted = current_gate().admit(call, v.config, now);
  auto host = granted ? granted->host : gate_.host_of(call.caller, now);
  lock.unlock();

  v.record = record_of(call, action, std::move(host));
  v.label = call.caller.label;
  auto outcome = [&]() -> result<key_released> {
    CUSTOS_TRY(v.who, std::move(granted));
    return release(v, *primary_key, now);
  }();
  answer_after_audit(deps_.write_audit, std::move(v.record), std::move(outcome),
                     deps_.retry_after_s, done);
  return true;
}

bool key_fast_path::generate(const generate_key& call, const key_done& done) {
  const auto find = [](const ready_keys& keys, const key_provider& p, std::int64_t now) {
    return keys.to_seal(p, now);
  };
  const auto make = [&](gated_call& v, const crypto::secret_bytes& primary_key, std::int64_t now) {
    const auto key =
        std::make_shared<const crypto::secret_bytes>(crypto::random_secret(call.key_bytes));
    return release_sealed(v, seal_here(v.to_seal(call.context, key), primary_key), call.context,
                          *key, true, now);
  };
  return serve(call, "key.generate", done, find, make);
}

bool key_fast_path::decrypt(const decrypt_key& call, const key_done& done) {
  // Read before the gate to see which key it needs; what is wrong with it is told behind the gate,
  // by the actor.
  auto parsed = parse_ciphertext(call.ciphertext);
  if (!parsed || parsed->identity.algorithm != wrap_algorithm::local_kwp)
    return false;
  const auto find = [&](const ready_keys& keys, const key_provider&, std::int64_t now) {
    return keys.to_open(parsed->identity.primary_key_id, now);
  };
  const auto open = [&](gated_call& v, const crypto::secret_bytes& primary_key,
                        std::int64_t now) -> result<key_released> {
    CUSTOS_TRY(const auto what, v.to_open(*std::move(parsed), call));
    const auto key = open_here(what, primary_key);
    if (!key) {
      register_refusal(v, {call.ciphertext, call.context}, key.failure());
      return key.failure();
    }
    return release_opened(v, what, call.ciphertext, *key, now);
  };
  return serve(call, "key.decrypt", done, find, open);
}

result<token_facts> key_fast_path::identify(const key_caller& caller, const char* action) {
  const auto now = deps_.now();
  auto host = admit(caller, deps_.config->load(), now);
  if (!host)
    deps_.write_audit({actor_name(host_of(caller, now)), caller.remote, action, "",
                       std::string(to_string(host.failure().code)), refusal_detail(host.failure())},
                      nullptr);
  return host;
}

void key_fast_path::log_in(const issue_login_token& call, const jose::signer& by,
                           std::function<void(result<login_token_issued>)> done) {
  constexpr std::size_t id_bytes = 16;
  const auto now = deps_.now();
  const auto config = deps_.config->load();
  const auto id = crypto::base64url(crypto::random_bytes(id_bytes));
  auto outcome = [&]() -> result<login_token_issued> {
    CUSTOS_TRY(const auto host, admit(call.caller, config, now));
    return make_login_token(host, call.audience, id, *config, by, now);
  }();
  audit_record record{actor_name(host_of(call.caller, now)),
                      call.caller.remote,
                      "token.login",
                      call.audience,
                      "",
                      "jti=" + id};
  answer_after_audit(deps_.write_audit, std::move(record), std::move(outcome), deps_.retry_after_s,
                     std::move(done));
}

} // namespace custos::keyprovider
