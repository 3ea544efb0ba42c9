#include "actors/keyprovider/register/entry_access.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/ownership.hpp"
#include "actors/keyprovider/release/sealing.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

std::optional<key_owner> owner_in_entry(const register_entry& entry) {
  constexpr std::string_view group_prefix = "group-";
  if (entry.owner_id.empty())
    return std::nullopt;
  if (const auto host = parse_host_owner(entry.owner_id))
    return host;
  key_owner out;
  if (entry.owner_id.starts_with(group_prefix))
    if (const auto id = crypto::from_hex(entry.owner_id.substr(group_prefix.size()));
        id && id->size() == out.id.size()) {
      out.kind = owner_kind::group;
      std::ranges::copy(*id, out.id.begin());
    }
  return out;
}

bytes decoded_or_empty(const std::string& base64url) {
  auto decoded = crypto::from_base64url(base64url);
  return decoded ? *std::move(decoded) : bytes();
}

/// Makes all checks but those of the ciphertext itself.
bool passes_provider(const register_entry& entry, const key_user& user, const token_facts& token) {
  const auto& provider = user.provider;
  if (!may_have_primary_key(provider, entry.primary_key) ||
      !lets_pass(provider.access, user.config, token) ||
      !opens_in_phase(provider.access, entry.kind == "root"))
    return false;
  // Most providers do not need the context, which is slow to decode.
  const bool needs_context =
      !provider.access.machines.empty() || !provider.owners.machine_group.empty();
  const auto context = needs_context ? decoded_or_empty(entry.context) : bytes();
  return is_for_context(provider.access, context) &&
         check_owner(user, owner_in_entry(entry), context).ok();
}

} // namespace

bool may_have_primary_key(const key_provider& provider, const std::string& id) {
  return provider.type != provider_type::native ||
         std::ranges::find(provider.primary_keys, id, &native_key::id) !=
             provider.primary_keys.end();
}

bool may_open_entry(const register_entry& entry, const token_facts& token,
                    const config_snapshot& config) {
  const auto found = config.key_providers.find(entry.provider);
  if (found == config.key_providers.end() || config.key_revocations.contains(entry.id))
    return false;
  const key_user user{config, *found.shared(), token.host, tpm_id(token.ek_spki_sha256)};
  return passes_provider(entry, user, token) &&
         (user.provider.mode != primary_key_mode::remote ||
          read_for(user, decoded_or_empty(entry.ciphertext), decoded_or_empty(entry.context)).ok());
}

bool may_open_held_key(const protocol::held_key& key, const key_provider& provider,
                       const token_facts& token, const config_snapshot& config) {
  register_entry entry;
  entry.primary_key = key.primary_key;
  entry.owner_id = key.owner;
  entry.context = key.context;
  entry.kind = key.is_root ? "root" : "";
  return passes_provider(entry, {config, provider, token.host, tpm_id(token.ek_spki_sha256)},
                         token) &&
         !(key.is_local && provider.mode == primary_key_mode::remote);
}

} // namespace custos::keyprovider
