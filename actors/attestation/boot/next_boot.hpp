#pragma once
// Judges what a host announces to boot next against the update rule of its image
// (docs/hosts/boots.md). A host that is attested speaks for itself here, with its initrd and the
// settings of its boot loader; what starts before them has to be signed, or to run already. Pure.

#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/rule/announced_menu.hpp"
#include "messages/attestation.hpp"
#include "messages/config.hpp"
#include "messages/host_verdict.hpp"
#include "messages/next_boot.hpp"

#include <span>

namespace custos::attestation {

/// Whatever firmware and boot loader start next runs at present, or is signed by one of `signers`
/// (certificates, DER) or under one. errc::forbidden names the program, and `trusted_by` as whoever
/// the signers are trusted by.
result<void> check_programs(const predicted_boot& next, const eventlog::parsed_log& present,
                            const std::vector<bytes>& signers, const std::string& trusted_by);

/// Returns the same check for one program at a time. Fails if a signer is not a certificate.
result<program_check> make_program_check(const predicted_boot& next,
                                         const eventlog::parsed_log& present,
                                         const std::vector<bytes>& signers,
                                         const std::string& trusted_by);

/// `present`: what the host has booted, and is attested with. errc::forbidden: a person has to
/// approve the boot; the message says why. If `quoted` has the host's current PCR values, a boot is
/// also refused if those show that the host could not attest with it. `running` is the accepted
/// boot that the host is attested with, if any. If the image has a boot rule, the result covers the
/// whole announced menu.
result<accepted_boot> judge_next_boot(const predicted_boot& next, const base_image& image,
                                      const measured_boot& present,
                                      std::span<const pcr_value> quoted = {},
                                      const accepted_boot* running = nullptr);

struct proposed_boot {
  accepted_boot boot;
  boot_change facts; ///< The facts of `boot.change`.
};

/// Returns what a person would approve of an announcement, with its `change`. Signatures and
/// arguments are not checked. Fails if the boot cannot be described truthfully, or would be refused
/// anyway.
result<proposed_boot> propose_next_boot(const predicted_boot& next, const base_image& image,
                                        const measured_boot& current,
                                        std::span<const pcr_value> quoted,
                                        const accepted_boot* running);

/// Returns the announced boot that waits for approval, or null if the host has rebooted since.
const waiting_boot* waiting_boot_of(const config_snapshot& config, const host_record& host);

/// The boots to accept of a host from now on: those that persons approved, the one that runs (by
/// its id; empty: the image's own), and the next. What was announced before, and never booted,
/// goes.
host_boots with_next_boot(host_boots all, byte_view ek_spki_sha256, std::string_view running,
                          accepted_boot next);

} // namespace custos::attestation
