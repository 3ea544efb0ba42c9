#pragma once
// Who this coordinator is to trust authorities: an issuer of its own, whose one user it is. A trust
// authority that was told so (consumer principals) lets it read how its services stand. Pure.

#include "adapters/http/http.hpp"
#include "adapters/jose/jose.hpp"
#include "messages/error.hpp"

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <string>

namespace custos::coordinator {

inline constexpr std::int64_t consumer_token_life_s = 300;

struct own_principal {
  std::string name;
  std::string domain;
  std::string issuer; ///< follows from the key: no two coordinators have the same
  std::string certificate_pem;
  jose::signer signer;
  crypto::sha256_digest connection{}; ///< of the client certificate that nodes are shown
  std::string connection_name;        ///< its common name: a principal at the nodes
};

/// `signing` is kept for this alone.
result<own_principal> principal_of(std::string name, const http::tls_identity& signing,
                                   const crypto::certificate& connection);
/// ti:Principal.Info.
boost::json::object json_of(const own_principal& p);
/// A token for the nodes of a trust authority, good for one connection's certificate.
result<std::string> token_of(const own_principal& p, std::int64_t now);

} // namespace custos::coordinator
