// The verdict on the software that a host has loaded.

#include "actors/attestation/software/standing.hpp"
#include "actors/attestation/verifier/verifier_core.hpp"

namespace custos::attestation {

namespace {

/// Only an approved initrd proves that the policy was loaded honestly.
bool checks_whole_boot(const appraisal& found) {
  auto covered = protocol::coverage_of_image(*found.image);
  if (found.boot.facts && !found.boot.accepted_boot.empty())
    covered = protocol::coverage_of_own_boot(covered, *found.boot.facts);
  return !covered.has("no");
}

} // namespace

void verifier_core::appraise_software(const evidence& e, const attested_boot& boot,
                                      const config_snapshot& config, std::int64_t now,
                                      appraisal& to) const {
  if (!e.software_receipt)
    return;
  const auto key = keys_->challenge_key->reveal_secret();
  const auto restarts = to.claims.restart_count;
  ima_input in;
  in.log = e.ima_log;
  in.first = e.ima_first;
  in.more = e.ima_more;
  in.banks = boot.banks;
  in.ak_name = boot.ak_name;
  in.reset_count = boot.reset_count;
  in.limits.log_bytes_max = config.settings.ima_log_bytes_max;
  auto judged = check_software(in, read_software_receipt(key, *e.software_receipt, restarts),
                               e.host, config, now);
  to.software_verdict = {std::string(software_states::unknown), "no-log"};
  if (!judged)
    return;
  auto& state = judged->state;
  if (state.entries != 0) {
    to.software_receipt = make_software_receipt(key, *judged, restarts);
    to.partial = e.ima_more;
  }
  if (state.doubt == software_doubt::none && !checks_whole_boot(to))
    state.doubt = software_doubt::unchecked_boot;
  to.software_verdict = software_judge(config).standing_of(state, e.host);
  to.software = std::make_shared<const software_state>(std::move(state));
}

} // namespace custos::attestation
