#include "cli/trust/crl_warnings.hpp"

#include "adapters/crypto/crl_summary.hpp"

#include <algorithm>

namespace custos::cli {

std::vector<std::string> crl_warnings(std::span<const crypto::certificate_revocation_list> lists,
                                      std::span<const crypto::certificate> chain,
                                      const std::string& ca_name) {
  using match = crypto::crl_issuer_match;
  std::vector<std::string> out;
  for (const auto& list : lists) {
    auto best = match::other_name;
    for (const auto& certificate : chain)
      best = std::max(best, crypto::match_issuer(list, certificate));
    const auto start = "the CRL of " + list.issuer();
    if (best == match::no_crl_sign)
      out.push_back(start + " will be ignored: the key usage of its issuer lacks cRLSign. Use "
                            "`custos trust deny --serial` for the TPMs that it lists.");
    else if (best != match::issued)
      out.push_back(start +
                    (best == match::other_key ? " is not signed by the certificate of that "
                                                "name in "
                                              : " is issued by no certificate of ") +
                    ca_name +
                    ". It will be ignored unless its issuer is in another trusted CA or in the "
                    "chain that a host sends. Check that it belongs to this CA.");
    else
      for (const auto& certificate : chain)
        if (crypto::lists_certificate(list, certificate))
          out.push_back(start + " revokes " + certificate.subject() +
                        ", which stays trusted as a certificate of " + ca_name +
                        ". Remove the CA and add it again without that certificate.");
  }
  return out;
}

} // namespace custos::cli
