#pragma once
// When the certificates end that a trust authority cluster works with, as far as one of its nodes
// knows them without asking anybody.

#include "adapters/crypto/x509.hpp"
#include "messages/config.hpp"

#include <boost/json/fwd.hpp>
#include <mutex>
#include <string>
#include <vector>

namespace custos::gateway {

struct certificate_end {
  /// "node", "cluster-ca", "provider-client", "key-server", "tpm-ca", "administrator",
  /// "etcd-client", "etcd-ca"
  std::string kind;
  std::string name; ///< there is one of a kind and name
  crypto::unix_seconds ends = 0;
  std::string role = {}; ///< of an administrator: "administrator" or "auditor"
};

/// Of what is configured:
///  - "provider-client", by provider: what it shows to key servers;
///  - "key-server", by "PROVIDER/COMMON NAME": what the provider knows its key servers by. Of
///    several with one name the last counts, since each of them is enough;
///  - "tpm-ca", by object: the next of its certificates to end, for it may have all of a maker; if
///    all have ended, the last that did. None where the settings let such certificates expire, or
///    do not ask for them.
std::vector<certificate_end> configured_ends(const config_snapshot& config,
                                             crypto::unix_seconds now);

/// The same, put together anew only when the configuration is another, and every hour: the TPM CAs
/// of all makers are more than a thousand certificates. Thread-safe.
class known_ends {
public:
  [[nodiscard]] std::vector<certificate_end> of(const config_snapshot& config,
                                                crypto::unix_seconds now) const;

private:
  mutable std::mutex mutex_;
  mutable std::string fingerprint_;
  mutable crypto::unix_seconds hour_ = 0;
  mutable std::vector<certificate_end> ends_;
};

/// {"kind", "name", "ends"}, and "role" where there is one.
boost::json::object json_of(const certificate_end& one);

} // namespace custos::gateway
