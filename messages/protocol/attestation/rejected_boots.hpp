#pragma once
// Boots that a person has rejected. A rejection grants and withdraws nothing: it only keeps a
// waiting boot from being approved by accident. Pure.

#include "messages/boot_facts.hpp"
#include "messages/config.hpp"
#include "messages/protocol/document.hpp"

#include <string_view>

namespace custos {

BOOST_DESCRIBE_STRUCT(rejected_boot, (), (id, by, since, reason))

} // namespace custos

namespace custos::attestation {

inline constexpr std::size_t rejection_reason_bytes_max = 256;
inline constexpr std::string_view rejections_need_upgrade =
    "boots can be rejected only when all nodes run this release. Until then, `custos host "
    "quarantine` keeps a host out of `approve --all`";

/// Returns the id under which a running boot is rejected. It covers all facts except the boot
/// loader's menu and settings, because GRUB changes those after a boot that did not finish.
std::string rejection_id_of(const boot_facts& boot);

/// Returns the digest of the rule's first boot loaders and menu entry, as boot_facts has it.
std::string entry_id_of(const boot_rule& rule);

/// Returns the marks for the rejection of a running boot. They cover its firmware too.
std::vector<std::string> rejection_marks_of(const boot_facts& boot);
/// Returns the marks for the rejection of an announced boot, which cover only its software. Returns
/// none if they would fit the running boot too, as when only GRUB's menu changes. `running` may be
/// null.
std::vector<std::string> rejection_marks_of(const accepted_boot& announced,
                                            const boot_facts* running);

/// Returns the rejection with this id, or null. An announced boot is rejected under its own id.
const rejected_boot* rejection_of(const host_boots& all, std::string_view id);
/// Returns the rejection of a running boot, or null.
const rejected_boot* rejection_of(const host_boots& all, const boot_facts& boot);
/// Returns the rejection of a boot that the host has announced while it ran `running`, or null.
const rejected_boot* rejection_of(const host_boots& all, const accepted_boot& announced,
                                  const boot_facts* running);

/// Returns the next revision, with one more rejection. If there is no room, the oldest one leaves.
host_boots with_rejection(host_boots all, rejected_boot rejection);

/// Returns a phrase such as "by ann at 2027-01-04T05:00:00Z: not planned".
std::string rejection_in_words(const rejected_boot& rejection);

} // namespace custos::attestation
