#pragma once
// Keys under a primary key that is in memory, and what both ways of serving a host's call share.
// Pure and thread-safe.

#include "actors/keyprovider/gate/ownership.hpp"
#include "messages/config.hpp"
#include "messages/keys.hpp"
#include "messages/local.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

#include <optional>
#include <string>
#include <utility>

namespace custos::keyprovider {

/// A key to be sealed.
struct key_to_seal {
  std::string provider;
  std::string primary_key_id;
  primary_key_mode mode = primary_key_mode::automatic;
  bytes context;
  crypto::secret_ptr key;              ///< kek_bytes_min to kek_bytes_max
  std::optional<key_owner> owner = {}; ///< Without an owner, the ciphertext has version 1.
};
struct sealed_key {
  ciphertext_identity identity;
  bytes ciphertext;
};

/// What a ciphertext of that key will say of itself, with a fresh nonce.
ciphertext_identity new_identity(const key_to_seal& what, wrap_algorithm algorithm);
/// `fresh` is what was wrapped. Errors of seal_key.
result<sealed_key> sealed_with(const key_to_seal& what, ciphertext_identity identity,
                               const wrapped_key& wrapped, const crypto::secret_bytes& fresh);
/// Under the primary key itself.
result<sealed_key> seal_here(const key_to_seal& what, const crypto::secret_bytes& primary_key);

/// A ciphertext that was read and judged (read_for), and its context.
struct key_to_open {
  kek_ciphertext parsed;
  bytes context;
};
/// Of a ciphertext that was made here (wrap_algorithm::local_kwp).
result<crypto::secret_bytes> open_here(const key_to_open& what,
                                       const crypto::secret_bytes& primary_key);

/// Everything of a ciphertext that can be judged without the primary key: its provider, its owner,
/// the context, and whether the provider's mode lets it be opened.
result<void> judge_for(const key_user& user, const kek_ciphertext& parsed, byte_view context);
/// The same from the octets.
result<kek_ciphertext> read_for(const key_user& user, byte_view ciphertext, byte_view context);

// ---- words of the audit log ---------------------------------------------------------------------

/// The key's name in the audit log: enough to find its other uses, nothing to open it with.
std::string key_detail(const ciphertext_identity& identity, byte_view ciphertext);
/// "anonymous" while nobody knows.
std::string actor_name(std::string host);
/// Of a host's call; how it ended is missing.
template <class Call>
audit_record record_of(const Call& call, std::string action, std::string host) {
  return {
      actor_name(std::move(host)), call.caller.remote, std::move(action), call.provider, "", ""};
}
/// "gate-token: a bearer token is needed".
std::string refusal_detail(const error& e);
/// What a host is told when its key could not be put on record.
error not_on_record(std::uint32_t retry_after_s);

/// Completes the record, passes it to `write_audit`, and calls `answer` when that has finished. If
/// the record cannot be written, the key is withheld. `why` replaces a refusal's detail in the log.
template <class Write, class Released, class Answer>
void answer_after_audit(const Write& write_audit, audit_record&& record, result<Released>&& outcome,
                        std::uint32_t retry_after_s, Answer answer,
                        std::optional<std::string> why = {}) {
  record.outcome = outcome ? "ok" : to_string(outcome.failure().code);
  if (!outcome)
    record.detail = why ? *std::move(why) : refusal_detail(outcome.failure());
  write_audit(std::move(record), [answer = std::move(answer), outcome = std::move(outcome),
                                  retry_after_s](bool on_record) mutable {
    if (outcome && !on_record)
      return answer(not_on_record(retry_after_s));
    answer(std::move(outcome));
  });
}

} // namespace custos::keyprovider
