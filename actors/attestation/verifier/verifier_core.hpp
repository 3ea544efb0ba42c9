#pragma once
// The Verifier (RFC 9334): enrolment of attestation keys and appraisal of evidence. No clock, no
// I/O, no CAF: time and configuration are passed in. Not thread-safe, since it remembers parsed
// certificates; there are several, which share what a node may know only once.

#include "actors/attestation/boot/image_digests.hpp"
#include "actors/attestation/hosts/host_table.hpp"
#include "actors/attestation/software/software_check.hpp"
#include "actors/attestation/token/token_keyring.hpp"
#include "actors/attestation/tpms/ek_trust.hpp"
#include "actors/attestation/tpms/tpm_finding.hpp"
#include "actors/attestation/verifier/boot_memory.hpp"
#include "actors/attestation/verifier/ticket.hpp"
#include "messages/attestation.hpp"
#include "messages/config.hpp"
#include "messages/protocol/attestation/ak_certificate.hpp"
#include "messages/protocol/attestation/digest_hash.hpp"
#include "messages/short_evidence.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

namespace custos::attestation {

/// Keys and names of the cluster that the verifier works with; the same on every node.
struct verifier_keys {
  crypto::secret_ptr challenge_key;
  crypto::key ak_ca_key;
  crypto::certificate ak_ca_certificate;
  std::shared_ptr<token_keyring_source> token_keys;
  std::string issuer;
  std::vector<crypto::certificate> former_ak_cas = {};
};

/// What was found when evidence passed all checks.
struct appraisal {
  std::shared_ptr<const base_image> image;
  boot_judgement boot;
  token_claims claims;     ///< as far as the evidence tells them
  std::uint64_t quote = 0; ///< its number in the table of hosts
  /// The host has no binding yet: it must have one (this host, EK and AK) before it gets a token.
  bool unbound = false;
  /// All is well so far, and more of the IMA log is to come: a receipt is due, and no token.
  bool partial = false;
  /// This is null if the host has not asked for a verdict on its software, or must send its whole
  /// log.
  std::shared_ptr<const software_state> software = {};
  std::optional<software_standing> software_verdict = {};
  std::string software_receipt = {};

  /// Returns whether the host has earned the claim `ima`. An initramfs runs only what the image
  /// covers, and most policies are loaded after it.
  [[nodiscard]] bool is_measured() const {
    return boot.ima && (boot.ima->state.has_program || claims.in_initramfs);
  }
};

/// What all verifiers of a node share.
struct verifier_shared {
  std::shared_ptr<host_table> hosts = std::make_shared<host_table>();
  std::shared_ptr<const boot_policy_source> policies = std::make_shared<const boot_policy_source>();
  std::shared_ptr<const trust_source> trust = std::make_shared<const trust_source>();
  std::shared_ptr<used_tickets> tickets = std::make_shared<used_tickets>();
  /// Told when the record of a host changed, with the evidence if that is to be kept. May be empty.
  std::function<void(const host_id&, std::shared_ptr<const kept_evidence>)> changed;
};

/// Checks, by number in docs/reference/appraisal.md, and their stable names: 1 evidence-size; 2
/// ticket-invalid, ticket-expired, ticket-replayed; 3 ak-certificate, ek-denied, ak-denied,
/// ek-not-trusted, host-binding, host-quarantined; 4 quote-magic; 5 quote-type, quote-malformed; 6
/// quote-signature; 7 quote-binding; 8 pcr-selection; 9 pcr-bank; 10 pcr-digest; 11 clock; 12
/// event-log-size, event-log-malformed; 13 event-log-replay; 14 event-data; 15 base-image; 16
/// secure-boot; 17 ima-log.
class verifier_core {
public:
  explicit verifier_core(std::shared_ptr<const verifier_keys> keys, verifier_shared shared = {})
      : keys_(std::move(keys)), shared_(std::move(shared)), token_keys_(keys_->token_keys),
        trust_(shared_.trust) {}

  challenge make_challenge(const config_ptr& config, std::int64_t now) const;
  result<attestation_key_issued> issue_attestation_key(const attestation_key_request& request,
                                                       const config_ptr& config, std::int64_t now);
  /// All checks in their order; the first that says no is the answer. The verdict goes on the
  /// host's record at once, whatever it is, if its AK certificate is good.
  result<appraisal> appraise(const evidence& e, const config_ptr& config, std::int64_t now);
  /// Runs the same checks, but does not record the acceptance of an unbound host, because the
  /// cluster may refuse the binding. Call record_binding() for such a host afterwards.
  result<appraisal> appraise_before_binding(const evidence& e, const config_ptr& config,
                                            std::int64_t now);
  /// The token for what was found, or the receipt for a part of the IMA log. A host that was
  /// unbound has been bound before it gets a token.
  result<attestation_granted> issue(const appraisal& found, const evidence& e,
                                    const config_ptr& config, std::int64_t now);
  /// Both, for a host that is bound, or need not be.
  result<attestation_granted> grant(const evidence& e, const config_ptr& config, std::int64_t now);
  /// The same if this verifier has accepted that log with these PCR values, the node keeps it
  /// as the host's evidence or has no room for that of a new boot, and its boot needs no IMA log.
  /// Otherwise nothing, and nothing was done: the ticket is still good.
  std::optional<result<attestation_granted>> grant(const evidence_by_digest& e,
                                                   const config_ptr& config, std::int64_t now);
  /// The same if all is as it was when this verifier granted the host's last evidence by digest:
  /// configuration, keys, the TPM's counts and the quoted PCRs. Nothing in all other cases, a
  /// forged quote too: the ticket is still good, and the evidence itself will tell why it is
  /// refused.
  std::optional<result<attestation_granted>> grant(const renewal& r, const config_ptr& config,
                                                   std::int64_t now);
  /// Returns the current name of the host that has sent this evidence, which may use a former one.
  std::string_view sender_of(const evidence& e, const config_snapshot& config);
  std::string_view sender_of(const evidence_by_digest& e, const config_snapshot& config);
  std::string_view sender_of(const renewal& r, const config_snapshot& config);
  /// Whether any image demands an IMA log; otherwise one that comes is only kept.
  bool judges_ima(const config_ptr& config) { return boots_.judges_ima(config); }
  /// Is the host bound to what was found, by now? True, or error.check "host-binding".
  static result<bool> check_bound(const host_id& host, const appraisal& found,
                                  const config_ptr& config);
  /// Records the verdict on a host that was unbound: accepted if it got a token, otherwise refused.
  void record_binding(const evidence& e, const appraisal& found,
                      const result<attestation_granted>& granted, std::int64_t now);

private:
  const boot_policy& current_policy(const config_ptr& config);
  /// What a renewal repeats, and all that it rested on.
  struct renewable {
    appraisal found;
    std::vector<tpm::pcr_selection> selection;
    bytes pcr_digest;
    std::string config_fingerprint;
    std::shared_ptr<const host_boots> boots; ///< of the host; the fingerprint leaves them out
    crypto::sha256_digest kept_id{};
    std::uint64_t revision = 0; ///< Unlike the fingerprint, this changes when a package is removed.
  };
  struct known_ak {
    ak_identity identity;
    crypto::sha256_digest ek_spki_sha256{};
    crypto::sha256_digest certificate_sha256{};
    std::shared_ptr<const tpm_finding> finding; ///< This is null until the EK was found trusted.
    bool has_shared_finding = false;            ///< The table of hosts has it, too.
    /// The transport key that was used last: parsing it costs as much as checking a signature.
    bytes transport_spki;
    crypto::sha256_digest transport_thumbprint{};
    std::unique_ptr<const renewable> last; ///< null: no evidence by digest was granted
  };
  /// How far evidence got.
  struct progress {
    bool of_host = false;    ///< the AK certificate is the host's
    bool authentic = false;  ///< its key signed this
    std::uint64_t quote = 0; ///< its number in the table of hosts; 0: its clock was not good
    refused_description refused;
    known_ak* key = nullptr; ///< with `quoted`, once all checks have passed
    tpm::attest quoted = {};
    bytes tpm = {}; ///< The digest of the endorsement key, if a boot was refused.
  };

  result<known_ak*> find_ak(const evidence& e);
  static result<void> check_certificate(const known_ak& known, const host_id& host,
                                        const config_snapshot& config, std::int64_t now);
  result<void> check_ek_of(known_ak& known, const host_id& host, const config_ptr& config,
                           std::int64_t now);
  /// True: the host is bound, to this EK and AK.
  static result<bool> check_host(const host_id& host, const crypto::sha256_digest& ek,
                                 byte_view ak_name, const config_snapshot& config);
  static result<void> read_transport_key(known_ak& known, const bytes& spki);
  static result<tpm::attest> check_quote(const evidence& e, const ak_identity& ak,
                                         const crypto::sha256_digest& binding, bool allow_sha1);
  bool knows_boot(const evidence_by_digest& e, const config_ptr& config, std::int64_t now);
  /// Runs the one list of checks, for evidence and for renewals, and fails with the first refusal.
  /// `known_log`: the digest of the log that `e` lacks, where knows_boot() has said yes.
  /// `renewing` is the key of a renewal, which repeats that key's `last` appraisal of the boot.
  result<appraisal> run_checks(const evidence& e,
                               const std::optional<crypto::sha256_digest>& known_log,
                               const config_ptr& config, std::int64_t now, progress& reached,
                               known_ak* renewing = nullptr);
  /// Judges the logs against the quoted PCRs. Renewals reuse the result, so a check that depends on
  /// the time or on anything new in each quote belongs in run_checks().
  result<appraisal> appraise_boot(const evidence& e,
                                  const std::optional<crypto::sha256_digest>& known_log,
                                  const known_ak& known, const tpm::clock_info& clock,
                                  std::span<const quoted_bank> banks, const config_ptr& config,
                                  std::int64_t now, progress& reached);
  /// Judges the software of evidence that asks for it, after its boot has been accepted.
  void appraise_software(const evidence& e, const attested_boot& boot,
                         const config_snapshot& config, std::int64_t now, appraisal& to) const;
  static void make_renewable(const evidence_by_digest& e, const appraisal& found, progress reached,
                             const config_snapshot& config);
  /// Returns whether the boot would be judged as it was for `last`, if the TPM quotes the same.
  bool still_holds(const renewable& last, const host_id& host, const config_snapshot& config) const;
  /// Fails unless the quote has the PCRs and the TPM's counts that `last` was judged with.
  static result<void> check_same_boot(const tpm::attest& quote, const renewable& last);
  static crypto::sha256_digest kept_id_of(const evidence& e,
                                          const crypto::sha256_digest& event_log);
  [[nodiscard]] bool is_kept(const host_id& host, const crypto::sha256_digest& kept_id) const;
  void keep_evidence(const evidence& e, const crypto::sha256_digest& event_log,
                     std::uint32_t reset_count, std::int64_t now);
  void note(const evidence& e, const progress& reached, const result<appraisal>& outcome,
            std::int64_t now);

  std::shared_ptr<const verifier_keys> keys_;
  verifier_shared shared_;
  token_keyring_reader token_keys_;
  std::shared_ptr<const boot_policy> policy_; ///< the last that was asked for
  trust_reader trust_;
  boot_memory boots_;
  image_digests image_digests_;
  std::unordered_map<crypto::sha256_digest, known_ak, digest_hash> known_;
};

} // namespace custos::attestation
