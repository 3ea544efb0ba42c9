#pragma once
// Check 17: has a host run only what its image allows? Decided from the IMA list up to the entry
// that leads to the quoted PCR 10; every such entry must be accounted for. Pure.
// Errors have check "ima-log" and, where one entry is at fault, its number in the whole list.

#include "actors/attestation/boot/image_match.hpp"
#include "actors/attestation/ima/ima_index.hpp"
#include "adapters/ima/ima.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

namespace custos::attestation {

/// What is known of a boot's IMA list from earlier evidence, so that its first entries need not be
/// sent and judged again. Only of use for the same AK, boot and policy.
struct ima_state {
  bytes ak_name;
  std::uint32_t reset_count = 0;
  crypto::sha256_digest policy{}; ///< ima_index::fingerprint, with allow_sha1 mixed in
  std::uint64_t entries = 0;      ///< judged so far
  /// PCR 10 behind them: one a bank once a quote was reached, one for each form before that.
  std::vector<ima::aggregate> aggregates;
  std::uint64_t violations = 0;      ///< that were noted, not refused
  std::uint64_t first_violation = 0; ///< the number of the first one's entry
  std::uint64_t elsewhere = 0;       ///< entries of other PCRs, which are not judged
  /// The policies of the other images that match the boot, and whether each accepts these entries
  /// too.
  std::map<crypto::sha256_digest, bool> other_policies = {};
  /// The log has a file other than a kernel module. Under Secure Boot, the kernel measures modules
  /// even without a policy.
  bool has_program = false;
};
inline constexpr std::size_t other_ima_policies_max = 8;

/// Returns the digest by which a state names the policy and the rules that it was made with.
crypto::sha256_digest ima_policy_id(const ima_index& index, bool allow_sha1);

struct ima_input {
  byte_view log;           ///< ASCII or binary, from entry `first` on
  std::uint64_t first = 0; ///< entries left out: those of the state, or none
  bool more = false;       ///< the list goes on behind `log`: it need not lead to the quote yet
  std::span<const quoted_bank> banks;
  /// Values that the boot log leads to, if there are any: IMA takes its boot aggregate before user
  /// space extends PCRs 0 to 9 once more.
  const eventlog::replayed* boot = nullptr;
  byte_view ak_name;
  std::uint32_t reset_count = 0;
  bool allow_sha1 = false;
  ima::limits limits = {};
};

/// How the entries judged this time were accounted for.
struct ima_counts {
  std::uint64_t listed = 0; ///< files and buffers by digest, and boot aggregates
  std::uint64_t by_signature = 0;
  std::uint64_t ignored = 0;
};

struct ima_outcome {
  ima_state state; ///< to remember
  ima_counts counts;
  std::uint64_t judged = 0;   ///< entries judged this time
  std::uint64_t unjudged = 0; ///< entries behind the quoted value
};

/// Judges a list. With `first` 0 it is the whole list, and a state is not looked at: whoever sends
/// all again is judged anew (keylime/rust-keylime#1077). With more it must go on exactly where the
/// state ends; else the error is retryable and asks for the whole list. It is retryable, too, if
/// the list does not lead to the quoted value: PCR 10 moves while it is read.
/// The state of a part behind which more is to come proves nothing of the TPM: its aggregates are
/// what the host says, until a later part leads on from them to the quoted values.
/// A violation is refused or noted whatever path it names: its text is not measured.
/// Every bank that is quoted must be reached, and one of them with SHA-256 or better: with SHA-1
/// alone, and for SHA-1 digests of files, allow_sha1 is needed.
result<ima_outcome> check_ima(const ima_index& index, const ima_input& input,
                              const std::optional<ima_state>& state);

/// Makes the checks of check_ima() that need no policy, sets `out` but for its counts, and returns
/// the entries. Only the first `out.judged` of them are covered by `out.state`.
result<ima::parsed_log> replay_ima(const crypto::sha256_digest& policy, const ima_input& input,
                                   const std::optional<ima_state>& state, ima_outcome& out);

/// What a person may want to know of an accepted list, in sentences.
std::vector<std::string> notes_of(const ima_state& state);

/// Makes a policy of the list of a golden host: whatever `base` (signers, ignored paths, more
/// files) does not account for is listed. An entry that no list could account for is an error: a
/// violation that `base` does not note, a digest that is too weak.
result<ima_policy> ima_policy_from_log(byte_view log, const ima_policy& base,
                                       bool allow_sha1 = false, const ima::limits& limits = {});

} // namespace custos::attestation
