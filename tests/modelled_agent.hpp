#pragma once
// An agent and its nodes in memory, for the unit tests and fuzzers of actors/integrations.

#include "actors/integrations/keyring.hpp"
#include "adapters/json/member.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

namespace custos::test {

struct modelled_agent {
  std::string listed_key = "pk-1";  ///< One node lists this primary key,
  std::string sealing_key = "pk-1"; ///< and another creates keys under this one.
  owner_kind owner = owner_kind::group;
  bool refuses = false;
  std::int64_t time = 100;
  std::map<std::string, int> calls;
  /// All keys are the same, so that a fuzzer's corpus can hold valid envelopes.
  const crypto::secret_bytes key{32};

  integrations::agent_call call() { return std::bind_front(&modelled_agent::respond, this); }
  clock_source clock() {
    return [this] { return time; };
  }

  [[nodiscard]] bytes ciphertext_for(byte_view context) const {
    keyprovider::ciphertext_identity identity;
    identity.provider = "p";
    identity.primary_key_id = sealing_key;
    identity.context_hash = crypto::sha256(context);
    keyprovider::set_owner(
        identity, {owner, owner == owner_kind::group ? keyprovider::group_id("g") : owner_id()});
    return *keyprovider::seal_key(identity, {{}, bytes(40), {}}, key, context, key);
  }

  result<json::object> respond(const boost::json::object& request) {
    const std::string op(json::text_of(request, "op"));
    ++calls[op];
    if (refuses)
      return make_error(errc::forbidden, "the host is quarantined");
    boost::json::object out{{"key", crypto::base64url(key.reveal_secret())}};
    out["providers"].emplace_array().emplace_back(boost::json::object{
        {"name", "p"}, {"primary_key", keyprovider::primary_key_name(listed_key)}});
    if (op == "generate")
      out["ciphertext"] = crypto::base64url(
          ciphertext_for(*crypto::from_base64url(json::text_of(request, "context"))));
    return json::parse_object(boost::json::serialize(out));
  }
};

} // namespace custos::test
