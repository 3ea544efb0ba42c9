#pragma once
// Checks 8, 9 and 12 to 17 of docs/reference/appraisal.md: what a quote that is known to be
// authentic says of the boot, against the base images. The same for a fresh quote and for evidence
// that was kept, to explain and to simulate. Pure.

#include "actors/attestation/boot/boot_policy.hpp"
#include "actors/attestation/boot/image_match.hpp"
#include "actors/attestation/explain/boot_parts.hpp"
#include "actors/attestation/explain/refused_change.hpp"
#include "actors/attestation/ima/ima_check.hpp"
#include "messages/host_verdict.hpp"

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace custos::attestation {

/// All of it vouched for by one quote, or (the logs) judged against what is.
struct attested_boot {
  std::span<const quoted_bank> banks;
  byte_view event_log; ///< empty: the kernel had none of the firmware
  byte_view os_log;    ///< what systemd measured; may be empty
  byte_view ima_log;
  std::uint64_t ima_first = 0;
  bool ima_more = false; ///< the IMA log goes on behind `ima_log`
  byte_view ak_name;
  std::uint32_t reset_count = 0;
  std::optional<ima_state> ima; ///< from the last time
  /// Of those that are accepted of this host, the one with these values; null: none.
  const accepted_boot* accepted = nullptr;
  /// The accepted boots of this host whose rules may apply, from boots_with_rule_of().
  std::vector<const accepted_boot*> with_rule = {};
  std::span<const accepted_boot> approvals = {}; ///< All accepted boots of this host.
  last_accepted last = {};                       ///< Only change_of() uses this.

  /// Sets `accepted`, `with_rule` and `approvals` for `banks`. They are valid as long as the
  /// configuration.
  void find_approvals(const config_snapshot& config, std::string_view host,
                      byte_view ek_spki_sha256);
};

struct boot_judgement {
  std::shared_ptr<const base_image> image;
  std::optional<bool> secure_boot; ///< Its state, if the TPM proves it.
  std::optional<ima_outcome> ima;  ///< where the image demands a log
  std::vector<audit_finding> findings;
  std::vector<audit_finding> notes;   ///< as host_verdict has them
  std::vector<watched_image> watched; ///< images only watched: does it match?
  std::string accepted_boot;          ///< id, where the image does not account for all of it
  bool has_unmarked_initrd = false;   ///< The image or the approval lists the initrd as unmarked.
  std::string firmware;               ///< As in host_verdict.
  facts_ptr facts;
  bool has_tried_ima = false; ///< An image with an IMA policy was tried, so the IMA log matters.
};

/// The image behind the accepted boot, else the first image, by name, that demands nothing this
/// boot lacks; else the error is about the one that matched furthest. Errors name field, check, PCR
/// and event; one of an IMA log that moved is retryable.
result<boot_judgement> judge_boot(const attested_boot& evidence, const boot_policy& policy,
                                  const attestation_settings& settings);

/// What is known of a refused boot. The members are as in host_verdict.
struct refused_description {
  described_change change;
  facts_ptr boot = {};
  std::string image_name = {};
  std::optional<boot_change> granted_again = {};
};

/// Returns the facts of a refused boot, and what an approval would change. The sentence ends with a
/// digest, and is empty if no image is near.
refused_description change_of(const attested_boot& evidence, const boot_policy& policy,
                              const attestation_settings& settings);

} // namespace custos::attestation
