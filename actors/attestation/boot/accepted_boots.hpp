#pragma once
// Boots that are accepted of one host alone, beside those of the images (docs/hosts/boots.md): what
// is judged by the image that a boot names, and what by the values that were accepted. Pure.

#include "actors/attestation/boot/image_index.hpp"
#include "messages/config.hpp"

#include <span>
#include <string>
#include <string_view>

namespace custos::attestation {

/// Returns whether a PCR that was quoted as `quoted` had `value` before the operating system took
/// over.
bool leads_to(byte_view value, byte_view quoted, crypto::hash_alg bank);

/// Tells what is accepted, whoever accepted it when: 16 hex digits.
std::string id_of(const accepted_boot& boot);
/// The PCRs that it has values of, as a mask.
std::uint32_t pcrs_of(const std::vector<accepted_pcr>& values);
inline std::uint32_t pcrs_of(const accepted_boot& boot) {
  return pcrs_of(boot.pcrs);
}

/// Returns the accepted boots of the host, or none if they are of another TPM.
std::span<const accepted_boot> boots_of(const config_snapshot& config, std::string_view host,
                                        byte_view ek_spki_sha256);

/// Returns the state that the host's quotes must follow, or null. It lives as long as `config`.
const earliest_state* earliest_state_of(const config_snapshot& config, std::string_view host);

/// Of the boots that are accepted of this host and its TPM, the one whose values these are; null:
/// none. Valid as long as the configuration.
const accepted_boot* accepted_boot_of(const config_snapshot& config, std::string_view host,
                                      byte_view ek_spki_sha256, std::span<const quoted_bank> banks);

/// Returns the host's accepted boots that have a rule, and whose values outside PCRs 4 and 7 to 9
/// were quoted. The oldest comes first. They are valid as long as the configuration.
std::vector<const accepted_boot*> boots_with_rule_of(const config_snapshot& config,
                                                     std::string_view host,
                                                     byte_view ek_spki_sha256,
                                                     std::span<const quoted_bank> banks);

struct rule_outcome {
  /// Has the image if a rule accepts the boot. Otherwise it may have the reason of the newest rule.
  image_outcome outcome;
  const accepted_boot* by = nullptr; ///< This is null if the image alone accepts the boot.
  image_ptr refused_by;              ///< The reason in `outcome` is about this image.
};
/// Matches a boot against the result of boots_with_rule_of(). The oldest match counts, so that a
/// host is not taken to run an update that it has only announced.
rule_outcome match_host_rules(std::span<const accepted_boot* const> accepted,
                              const boot_evidence& boot, const image_index& images,
                              const demand_check& also);

/// The image of an accepted boot, if it accounts for everything that the boot does not name; with
/// it why `also` refuses the rest, if it does. Else neither.
image_outcome image_behind(const accepted_boot& accepted, const boot_evidence& boot,
                           const image_index& images, const demand_check& also);

/// What to accept for `image` to match: the values of the PCRs in which it does not. Nothing: no
/// values can mend it, such as a log that does not lead to what was quoted, or a withdrawn part.
std::optional<accepted_boot> to_accept(const base_image& image, const boot_evidence& boot);

/// The next revision, with one more boot or with it as the newest. Those of another TPM go; of more
/// than accepted_boots_max, the oldest.
host_boots with_boot(host_boots all, byte_view ek_spki_sha256, accepted_boot boot);
/// The next revision; errc::not_found: none of that id is accepted.
result<host_boots> without_boot(host_boots all, std::string_view id);

/// The object of the ConfigStore (host-boots/{host}).
std::string document_of(const host_boots& all);

} // namespace custos::attestation
