#include "actors/host/keys/key_traits.hpp"

#include "messages/protocol/keyprovider/ciphertext.hpp"

namespace custos::host {

result<protocol::held_key> traits_of_key(byte_view ciphertext, byte_view context) {
  CUSTOS_TRY(const auto parsed, keyprovider::parse_ciphertext(ciphertext));
  const auto& identity = parsed.identity;
  protocol::held_key out{identity.provider, identity.primary_key_id};
  if (const auto owner = keyprovider::owner_of(identity))
    out.owner = to_string(*owner);
  if (as_text(context).starts_with(keyprovider::machine_context_prefix))
    out.context = crypto::base64url(context);
  out.is_local = identity.algorithm == keyprovider::wrap_algorithm::local_kwp;
  return out;
}

} // namespace custos::host
