#pragma once
// Hosts renew a key that they keep in their TPM with a rewrap of that one ciphertext. This decides
// how many days the answer grants. Pure.

#include "messages/config.hpp"
#include "messages/keys.hpp"

#include <cstdint>
#include <span>

namespace custos::keyprovider {

/// `custos-host bind-root` makes keys with the context "root:" and the volume's UUID. The host
/// chooses the context, but a host that lies about its lease could as well ignore it.
bool is_root_volume(byte_view context);
/// Returns whether the context is that of a root volume or a data volume.
bool is_volume(byte_view context);

/// Returns true if the node must open these items even if they are under the current primary key:
/// the answer may renew a kept key, or is how a host checks that its root disk will open. The
/// register also learns of bound volumes in this way, as after a restore.
bool must_open_unchanged(const key_provider& provider, std::span<const rewrap_item> items);

/// Returns the provider's days_without_node, or 0 if a `decrypt` of one of the items would be
/// refused: it did not open for a lasting reason, or the access rule excludes the phase in which
/// the key is used. That is the initramfs for a root volume, and the caller's phase otherwise.
std::uint32_t days_to_keep(const key_provider& provider, std::span<const rewrap_item> items,
                           std::span<const rewrapped_key> outcomes, bool in_initramfs);

} // namespace custos::keyprovider
