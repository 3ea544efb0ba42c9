#pragma once
// Decides what `bind` and `bind-root` have to make, before they write anything. A recovery key may
// be in a safe, so only --replace ends one.

#include "actors/disks/root/bound_volume.hpp"
#include "adapters/crypto/crypto.hpp"

#include <optional>
#include <string>

namespace custos::root {

struct bind_plan {
  bool makes_key = false;
  bool makes_recovery_key = false; ///< This implies `makes_key`.
  /// An interrupted run has left a recovery key that it may have printed. Its slot must stay.
  bool has_stray_recovery_key = false;
  std::string effect = {}; ///< The plan needs consent to this, unless it is empty.
};

/// Compares the header with the options, and has a node test the key. `former` is the header's
/// token. Fails if the plan would need --replace, or if it is unknown whether the key works.
result<bind_plan> plan_binding(const host::agent_address& agent, const folders& in,
                               const luks::volume& volume,
                               const std::optional<host::root_token>& former, const bind_options& o,
                               const crypto::key& recipient);

/// Returns the usage error for a binding that needs --replace. `why` is a sentence without its full
/// stop.
error needs_replace(const std::string& why);

/// Fails with needs_replace() unless the recovery key is printed or sealed as the options ask.
/// `sealed` is empty if it was printed.
result<void> check_recovery_form(const bind_options& o, const std::string& sealed,
                                 const crypto::key& recipient);

/// Returns `failure` in the words of `bind` if it shows nothing about the key, because no node
/// answers or the host itself is refused. Passes otherwise.
result<void> check_key_was_judged(const host::agent_address& agent, const std::string& device,
                                  error failure);

/// Returns whether the ciphertext belongs to another host, which may have handed it over.
result<bool> is_key_of_another_host(const host::agent_address& agent, byte_view ciphertext);

} // namespace custos::root
