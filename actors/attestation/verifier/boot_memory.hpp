#pragma once
// Hosts of one kind boot the same, and a host that renews its token has not booted anew: the same
// log with the same PCR values comes again and again. What was judged of them is remembered.
//
// Only what judge_boot() makes of nothing but the key below: evidence that was accepted, and that
// no image with an IMA policy was tried for. Everything that is about
// the host (ticket, keys, quote, clock, bindings) is judged each time, and so is that the quote
// vouches for the values and that the log has the digest.

#include "actors/attestation/boot/boot_judgement.hpp"
#include "messages/config.hpp"
#include "messages/protocol/attestation/digest_hash.hpp"

#include <unordered_map>

namespace custos::attestation {

/// Not thread-safe, one per verifier.
class boot_memory {
public:
  /// Kinds of boots that are remembered; one takes a few kilobytes.
  static constexpr std::size_t boots_max = 1024;

  /// As judge_boot(). `policy` is that of `config`, `event_log` the SHA-256 of boot.event_log.
  result<boot_judgement> judge(const attested_boot& boot, const crypto::sha256_digest& event_log,
                               const boot_policy& policy, const config_ptr& config);
  /// Whether judge() would answer from memory, and so needs neither boot log nor IMA log.
  bool knows(const attested_boot& boot, const crypto::sha256_digest& event_log,
             const config_ptr& config);
  /// As change_of(), for a boot that judge() refused: a refused host comes again with the same log.
  refused_description change(const attested_boot& boot, const crypto::sha256_digest& event_log,
                             const boot_policy& policy, const config_ptr& config);
  /// Whether any image demands an IMA log.
  bool judges_ima(const config_ptr& config);
  [[nodiscard]] std::size_t size() const { return known_.size(); }

private:
  void forget_others(const config_ptr& config);

  config_ptr judged_by_; ///< The memory is valid for this configuration.
  bool judges_ima_ = false;
  std::unordered_map<crypto::sha256_digest, boot_judgement, digest_hash> known_;
  std::unordered_map<crypto::sha256_digest, refused_description, digest_hash> changes_;
};

} // namespace custos::attestation
