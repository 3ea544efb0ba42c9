#pragma once
// What a vCenter knows of vSphere Trust Authority, as it tells it. Secrets are never among it.

#include "cli/vcenter/server.hpp"

#include <optional>

namespace custos::vcenter {

/// An object with its members as the contract has them.
struct named_info {
  std::string name;
  boost::json::value info;
};

/// A Trust Authority cluster, which decides.
struct authority {
  std::string cluster; ///< vCenter's id of it
  boost::json::value settings;
  std::vector<named_info> tpm_cas, endorsement_keys, providers;
  std::vector<boost::json::value> trusted_peers; ///< of each provider: TrustedPeerCertificates.Info
  std::vector<std::string> base_images;          ///< versions of ESXi
};

struct trust_settings {
  std::optional<authority> decides;
  std::vector<std::string> trusted_clusters; ///< names of those that a Trust Authority attests
};

/// The Trust Authority cluster to read: `wanted`, or the only one that is enabled; empty if there
/// is none. errc::invalid_argument: it is not enabled, or there are several.
result<std::string> enabled_authority(source& from, const std::string& wanted);

/// All of it. A vCenter usually has either a Trust Authority cluster, which is `authority` then, or
/// trusted clusters. errc::invalid_argument: it has neither.
result<trust_settings> read_trust_settings(source& from, const std::string& authority);

} // namespace custos::vcenter
