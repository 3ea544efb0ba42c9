#pragma once
// Warnings about CRLs that nodes accept but will not apply as the administrator expects. Pure.

#include "adapters/crypto/x509.hpp"

#include <span>
#include <string>
#include <vector>

namespace custos::cli {

/// Returns one line for each CRL that no certificate of the CA `ca_name` can have issued, and for
/// each certificate of that CA that a CRL revokes in vain. The lines contain text of certificates.
std::vector<std::string> crl_warnings(std::span<const crypto::certificate_revocation_list> lists,
                                      std::span<const crypto::certificate> chain,
                                      const std::string& ca_name);

} // namespace custos::cli
