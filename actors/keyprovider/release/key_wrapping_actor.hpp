#pragma once
// Keys under a provider's primary key, here or on its key servers: the two halves of every
// operation. No actor itself: used on the key provider actor's turn only. Every `then` is called
// exactly once, on that turn or at once.

#include "actors/keyprovider/provider_session_actor.hpp"
#include "actors/keyprovider/release/sealing.hpp"

#include <functional>
#include <memory>
#include <string>

namespace custos::keyprovider {

using session_ptr = std::shared_ptr<provider_session>;

using sealed_done = std::function<void(result<sealed_key>)>;

/// Under the primary key it names: on the server or here, as the mode says.
void seal_under(const session_ptr& session, key_to_seal what, sealed_done then);

/// `why` is what the audit log learns of a failure; the error is what the host learns.
using opened_done = std::function<void(result<crypto::secret_bytes>, std::string why)>;

/// The key of a ciphertext, under the primary key that the ciphertext names.
void open_under(const session_ptr& session, std::shared_ptr<const key_to_open> what,
                opened_done then);

} // namespace custos::keyprovider
