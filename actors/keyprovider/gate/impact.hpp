#pragma once
// Finds out what a change of the configuration does to a host, with the functions that the gate
// judges tokens with. A host is judged as it last attested, so one that is switched off counts too.
// Pure.

#include "actors/attestation/token/token.hpp"
#include "actors/attestation/tpms/tpm_finding.hpp"
#include "actors/keyprovider/gate/revocation.hpp"
#include "messages/config_commands.hpp"
#include "messages/host_verdict.hpp"
#include "messages/protocol/host_documents.hpp"
#include "messages/protocol/impact/impact.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"

#include <memory>
#include <string>
#include <vector>

namespace custos::keyprovider {

/// A configuration with the index of its trust.
struct indexed_config {
  config_ptr config;
  attestation::trust_ptr trust;
};

/// Makes the checks that come before a provider's rule, at the time of the host's last verdict.
bool is_in_good_standing(const host_record& host, const attestation::token_claims& token,
                         const indexed_config& in);

class change_judge {
public:
  /// `after` is `before` with `changes`.
  change_judge(indexed_config before, const config_ptr& after,
               const std::vector<config_command>& changes);

  struct outcome {
    protocol::host_effect effect;
    std::vector<protocol::key_effect> keys;
    bool wants_evidence = false; ///< A simulation of its next attestation would be more exact.
  };
  /// Judges a host with its entries in the register. `simulated` may be null.
  outcome effect_on(const host_record& host, std::span<const register_entry* const> entries,
                    const protocol::simulated_host* simulated = nullptr);

  /// Returns true if a quick check shows that effect_on() would find nothing.
  [[nodiscard]] bool is_surely_unaffected(const host_record& host) const;

  /// Leaves `keys` empty from now on.
  void stop_listing_keys() { lists_keys_ = false; }

private:
  using maybe_token = std::optional<attestation::token_claims>;
  std::pair<maybe_token, maybe_token> tokens_of(const host_record& host,
                                                const attestation::token_claims& last,
                                                const protocol::simulated_host* simulated,
                                                outcome& out);
  void classify(const config_command& change);
  void add_denials(const attestation::token_claims& token, bool is_accepted,
                   protocol::host_effect& to) const;

  struct changed_denial {
    std::string name;
    attestation::trust_ptr alone; ///< This index has no other denial.
  };

  indexed_config before_, after_;
  std::vector<std::string> providers_; ///< These are the providers of either configuration.
  std::vector<changed_denial> denials_;
  /// These are the changed access rules, before and after.
  std::vector<std::pair<const access_rule*, const access_rule*>> rules_;
  bool has_quick_check_ = true;   ///< Only `rules_` and `denials_` can affect a host.
  bool changes_standing_ = false; ///< A host may lose or gain its token.
  revocation_check checked_before_, checked_after_;
  bool changes_appraisal_ = false, switches_images_ = false, lists_keys_ = true;
};

} // namespace custos::keyprovider
