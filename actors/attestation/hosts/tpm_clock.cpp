#include "actors/attestation/hosts/tpm_clock.hpp"

#include "adapters/text/shell_word.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"

namespace custos::attestation {

namespace {

error older_state_error(const std::string& finding, const host_id& host, older_state seen) {
  if (seen == older_state::refused_while_newer_runs)
    return caused_by(
        cause::cloned,
        check_error("clock", "/quote",
                    "two machines run with this TPM, so one is a clone: " + finding +
                        ", and the other machine has attested since. Give the clone a new TPM, and "
                        "let it join under its own name"));
  return caused_by(
      cause::rolled_back,
      check_error("clock", "/quote",
                  "the host has returned to a snapshot, or is a copy: " + finding +
                      ". After a rollback, an administrator runs `custos host approve " +
                      text::shell_operand(host) + "`"));
}

} // namespace

bool is_earlier(const tpm::clock_info& a, const tpm::clock_info& b) {
  if (a.reset_count != b.reset_count)
    return count_growth(a.reset_count, b.reset_count) > 0;
  if (a.restart_count != b.restart_count)
    return count_growth(a.restart_count, b.restart_count) > 0;
  return a.clock < b.clock;
}

result<void> check_clock_follows(const host_id& host, const tpm::clock_info& before,
                                 const tpm::clock_info& now, const clock_rules& rules,
                                 older_state seen) {
  const auto resets = count_growth(before.reset_count, now.reset_count);
  if (resets < 0)
    return older_state_error("the quote is of an earlier boot than one that was seen already", host,
                             seen);
  if (resets > 0)
    return {}; // A reboot resets the restarts, and the clock may have lost what was not saved.
  if (count_growth(before.restart_count, now.restart_count) < 0)
    return older_state_error("the quote is from before a restart of the TPM that was seen already",
                             host, seen);
  if (now.clock > before.clock)
    return {};
  if (const auto behind_ms = before.clock - now.clock; behind_ms > rules.overtaking_ms)
    return older_state_error(
        "the TPM's clock has gone back by " + std::to_string(behind_ms / 1000) + " s", host, seen);
  auto e = check_error("clock", "/quote",
                       "the TPM clock has not advanced since the last quote. If the host has just "
                       "returned to a snapshot, it attests again within " +
                           std::to_string((before.clock - now.clock) / 1000 + 1) + " s");
  e.retryable = true; // Two quotes may have overtaken each other.
  return e;
}

} // namespace custos::attestation
