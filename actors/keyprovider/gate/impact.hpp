#pragma once
// Finds out what a change of the configuration does to a host, with the functions that the gate
// judges tokens with. A host is judged as it last attested, so one that is switched off counts too.
// Pure.

#include "actors/attestation/token/token.hpp"
#include "actors/attestation/tpms/tpm_finding.hpp"
#include "actors/protocol/impact/impact.hpp"
#include "messages/config_commands.hpp"
#include "messages/host_verdict.hpp"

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

  /// `tpm` is null if the node has not seen the host's certificate.
  [[nodiscard]] protocol::host_effect effect_on(const host_record& host,
                                                const attestation::tpm_finding* tpm) const;

private:
  struct changed_denial {
    std::string name;
    attestation::trust_ptr alone; ///< This index has no other denial.
  };

  indexed_config before_, after_;
  std::vector<std::string> providers_; ///< These are the providers of either configuration.
  std::vector<changed_denial> denials_;
};

} // namespace custos::keyprovider
