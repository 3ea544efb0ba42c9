#pragma once
// Who is behind a client certificate, and what they may do.

#include "actors/gateway/serving/certificate_ends.hpp"
#include "actors/gateway/serving/router.hpp"
#include "adapters/crypto/x509.hpp"
#include "messages/config.hpp"

#include <map>
#include <mutex>
#include <set>
#include <vector>

namespace custos::gateway {

/// Who the clients are whose certificates one of the anchors issued. That it did is found out once,
/// whether a certificate is valid now and whose it is each time. Thread-safe.
class known_peers {
public:
  /// `left_keys` names entries for the list of accepted keys that an offline command has left on
  /// this node. They count even before the cluster has a majority to store them.
  explicit known_peers(std::vector<crypto::certificate> anchors,
                       std::set<std::string> left_keys = {});

  /// The principal whose certificate this is: issued for client authentication, valid now, CN a
  /// configured principal. Errors: errc::unauthenticated without a certificate, errc::forbidden
  /// (field "client certificate") otherwise.
  [[nodiscard]] result<principal> principal_of(const crypto::certificate& peer,
                                               const config_snapshot& config,
                                               crypto::unix_seconds now) const;
  /// Returns whether the certificate's key is one of `left_keys`, and not on the list yet.
  [[nodiscard]] bool is_left(const crypto::certificate& peer, const config_snapshot& config) const;
  /// When the certificates end that were shown here, by common name; of several the last.
  /// Withdrawn ones are left out.
  [[nodiscard]] std::map<std::string, crypto::unix_seconds>
  ends(const config_snapshot& config) const;

private:
  struct validity {
    crypto::unix_seconds from = 0, until = 0; ///< of the whole path
    crypto::certificate shown;
  };

  [[nodiscard]] bool remembers(const crypto::sha256_digest& id, crypto::unix_seconds now) const;
  void remember(const crypto::sha256_digest& id, const crypto::certificate& peer) const;

  std::vector<crypto::certificate> anchors_;
  std::set<std::string> left_keys_;
  mutable std::mutex mutex_;
  mutable std::map<crypto::sha256_digest, validity> issued_; ///< by fingerprint
};

/// Whether a role is enough for a route.
bool may(role r, access needed);

} // namespace custos::gateway
