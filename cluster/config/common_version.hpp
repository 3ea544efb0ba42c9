#pragma once
// Nodes of several releases in one cluster. What a member cannot read must not get into the log: it
// would come to another state than the others. So a cluster has a version, which is what all its
// members can read; it rises when the last of them was upgraded, and never falls
// (docs/decisions/0038). Pure.
//
//   1  commit 93fd6dd
//   2  pre-votes; what first_version_of() names
//   3  versions of images, update rules, boots accepted of one host, spaces in names
//   4  providers' rules for machines and phases, days without a node
//   5  owners of keys, key holders, closed enrolment
//   6  boot rules, allowed updates of Secure Boot, retirement of images
//   7  the log can move to etcd
//   8  single keys can be revoked
//   9  host groups can allow login tokens
//  10  client certificates can be withdrawn
//  11  the cluster's own keys can be replaced
//  12  batches; quarantines as objects; several keys and names of a host; unmarked initrds
//  13  firmware of images; boots that wait for approval; the claim `tpm`
//  14  rejected boots; the facts of a waiting boot; who made a quarantine, when and why;
//      settings, signers and revocation lists of images
//  15  the list of accepted keys
//  16  the catalogue of software, and the claim `software`
//  17  approved returns of a host to a snapshot

#include "messages/configuration/config_codec.hpp"

#include <cstdint>
#include <string>

namespace custos::cluster {

/// What this program can read and say.
inline constexpr std::uint32_t cluster_version_newest = 17;
/// From here on, the cluster's own keys can be replaced.
inline constexpr std::uint32_t cluster_version_rekeys = 11;
/// From here on, client certificates can be withdrawn.
inline constexpr std::uint32_t cluster_version_withdrawals = 10;
/// From here on, host groups can allow login tokens.
inline constexpr std::uint32_t cluster_version_login_tokens = 9;
/// From here on, single keys can be revoked.
inline constexpr std::uint32_t cluster_version_key_revocations = 8;
/// From here on, the log may move to etcd.
inline constexpr std::uint32_t cluster_version_etcd = 7;
/// From here on, images and accepted boots may have a boot rule.
inline constexpr std::uint32_t cluster_version_boot_rules = 6;
/// From here on, candidates ask for pre-votes.
inline constexpr std::uint32_t cluster_version_pre_votes = 2;

/// The first version in which all members read an object, and the member of its document, as a JSON
/// pointer, that earlier ones do not know.
struct object_version {
  std::uint32_t number = 1;
  std::string because;
};
object_version first_version_of(const config_object& object);

/// errc::unsupported, with the member: an earlier node would refuse what this one accepts.
result<void> check_common_version(const config_object& object, std::uint32_t cluster);

/// errc::not_found: a cluster of that version cannot have the object. Earlier nodes would refuse to
/// erase it for another reason, and refusals are part of the replicated state.
result<void> check_erasable(object_kind kind, std::string_view name, std::uint32_t cluster);

/// Fails unless every member of a cluster of that version would read the command as this one does.
result<void> check_readable(const config_command& command, std::uint32_t cluster);

/// `put cluster-version/cluster`, by the cluster itself.
config_command raise_to(std::uint32_t version);

} // namespace custos::cluster
