#pragma once
// Decides who owns a new key, and whether a host may open a key (docs/start/concepts.md). The fast
// path and the actor both use these functions, which are pure.

#include "messages/config.hpp"
#include "messages/error.hpp"
#include "messages/key_owner.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace custos::keyprovider {

/// An attested host at a provider whose access rule admits it.
struct key_user {
  const config_snapshot& config;
  const key_provider& provider;
  const std::string& host;
  owner_id tpm;
};

/// Returns the owner of a key that the host creates, or nullopt if the provider assigns
/// no owners. `requested` is the caller's choice and may be empty. Fails if the host could not open
/// the key afterwards, or if some node of the cluster would ignore the owner.
result<std::optional<key_owner>> owner_for_new_key(const key_user& user, byte_view context,
                                                   std::string_view requested = {});

/// Returns the owner that a rewrap gives to a key without one, or nullopt if it gets none. Fails as
/// owner_for_new_key() does.
result<std::optional<key_owner>> owner_for_old_key(const key_user& user, byte_view context);

/// Fails with errc::forbidden unless the host may open a key with this owner and context.
result<void> check_owner(const key_user& user, const std::optional<key_owner>& owner,
                         byte_view context);

/// Returns " owner=..." for an audit record. It is empty for a key without an owner if the provider
/// assigns no owners.
std::string owner_detail(const key_provider& provider, const std::optional<key_owner>& owner);

} // namespace custos::keyprovider
