#pragma once
// Step 4 of the gate: whether a provider's access rule lets a host pass. Pure.

#include "actors/keyprovider/gate/gate.hpp"
#include "messages/config.hpp"
#include "messages/protocol/group_members.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

namespace custos::keyprovider {

/// Returns the name by which a rule admits only this version of an image, such as web-12.8.
std::string numbered_name(const base_image& image);

/// Every part of the rule that is not empty must have the host: images (by a name, with all its
/// versions, or by the object of one version), hosts (by id, by pattern or by one of the groups),
/// each claim. A group that is not there has no hosts.
bool lets_pass(const access_rule& rule, const config_snapshot& config, const token_facts& facts);

/// The first part of a rule that a host does not have, as the rule names it.
struct unmet_part {
  std::string_view name;       ///< "images", "hosts" (by id, pattern and group), "claims"
  std::string_view claim = {}; ///< of claims: which
  std::string_view value = {}; ///< what the token says there; empty: nothing
};
/// `of_boot` leaves out the claims about the running system.
enum class claims_checked : std::uint8_t { all, of_boot };
/// Nothing: the rule lets the host pass. The parts are of the arguments.
std::optional<unmet_part> unmet_by(const access_rule& rule, const config_snapshot& config,
                                   const token_facts& facts,
                                   claims_checked which = claims_checked::all);

/// The rule's claim "phase" lets a host in this phase of its boot open keys. It is no part of
/// lets_pass(): the running system makes and rewraps the keys that only its initramfs may open.
bool opens_in_phase(const access_rule& rule, bool in_initramfs);

/// The rule names no machines, or the one that the context is of. A key opens only with the context
/// that it was made with, so a host cannot pass one machine's key off as another's.
bool is_for_context(const access_rule& rule, byte_view context);

/// Returns whether any provider's rule depends on why a TPM is trusted.
bool has_rule_about_tpms(const config_snapshot& config);

} // namespace custos::keyprovider
