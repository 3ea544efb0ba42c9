#pragma once
// Finds what an approval of a refused boot would accept, and what is new about it. Pure.

#include "actors/attestation/boot/image_index.hpp"
#include "messages/host_verdict.hpp"

namespace custos::attestation {

/// A node's memory of a host's last accepted boot. It is only used for descriptions.
struct last_accepted {
  std::optional<std::string> ids; ///< The approvals that it needed, or nullopt if it is unknown.
  std::string firmware;
  std::string image = {}; ///< The name of the version that has accepted it.
  past_boot boot = {};
};

/// Returns the verdict with which this node last accepted the host, or null.
inline const host_verdict* last_acceptance(const host_record& record) {
  return record.last.accepted ? &record.last : record.earlier_acceptance.get();
}

/// Returns the boot of that verdict.
std::optional<past_boot> last_accepted_boot(const host_record& record);
/// Does the same, and finds the name of the image even if an earlier release made the verdict.
/// Returns nullopt if the host no longer has the TPM of that boot.
std::optional<past_boot> last_accepted_boot(const host_record& record,
                                            const config_snapshot& config);

/// Returns what the record has of the host's last acceptance.
last_accepted last_accepted_in(const std::optional<host_record>& record,
                               const config_snapshot& config);

struct needed_approval {
  accepted_boot boot;          ///< Its `change` describes what is new (change_text.hpp).
  std::string whole_digest;    ///< The change digest that a host without approvals would have.
  std::uint32_t approved = 0;  ///< The PCRs of `boot` for which the host has other approvals.
  boot_change facts = {};      ///< The facts of `boot.change`.
  std::string image_name = {}; ///< The name that all versions of the image share.
  facts_ptr measured = {};     ///< The facts of the whole boot.
  std::optional<boot_change> granted_again = {}; ///< As in host_verdict.
};

/// Returns the approval for the image from which the boot differs in the fewest PCRs, and prefers
/// the host's own image in a tie. Its change compares with the last accepted boot if that is known,
/// and otherwise with the image. Returns nullopt if no image is near, or if one has withdrawn the
/// boot's firmware.
std::optional<needed_approval> nearest_to_accept(const image_index& images,
                                                 const boot_evidence& boot,
                                                 std::span<const accepted_boot> approvals = {},
                                                 const last_accepted& last = {});

} // namespace custos::attestation
