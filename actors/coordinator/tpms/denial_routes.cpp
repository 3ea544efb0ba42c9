// Our own routes beside the contract's endorsements: denials of TPMs and attestation keys, and CRLs
// of CAs that are there already.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"
#include "messages/config_commands.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

constexpr std::size_t denial_bytes_max = 16384;
constexpr std::size_t crls_body_bytes_max = 5U << 20U;

const std::string denials_service = "custos.attestation:Denials";

/// The node reads the document; here only its form is looked at.
result<std::string> denial_of(std::string_view body) {
  CUSTOS_TRY(const auto parsed, json::parse_any(body, denial_bytes_max));
  if (!parsed.is_object())
    return make_error(errc::malformed, "expected a JSON object");
  return bj::serialize(parsed);
}

using crl_list = std::vector<crypto::certificate_revocation_list>;

result<crl_list> crls_of(std::string_view body) {
  CUSTOS_TRY(auto spec, json::parse_object(body, crls_body_bytes_max));
  CUSTOS_TRY(const auto items, spec.array("crls", crls_max));
  CUSTOS_CHECK(spec.finish());
  if (items.empty())
    return field_error(errc::invalid_argument, "/crls", "expected at least one PEM X509 CRL");
  crl_list out;
  for (std::size_t i = 0; i < items.size(); ++i) {
    CUSTOS_TRY(const auto pem, items[i].as_string(crl_pem_bytes_max));
    auto one = crypto::crl_from_pem(as_bytes(pem));
    if (!one)
      return field_error(errc::invalid_argument, "/crls/" + std::to_string(i),
                         "expected one PEM X509 CRL: " + one.failure().message);
    out.push_back(*std::move(one));
  }
  return out;
}

/// Every list takes the place of the earlier one of its issuer and scope, or is added.
result<void> merge_crls(tpm_ca& authority, const crl_list& added) {
  for (std::size_t i = 0; i < added.size(); ++i) {
    bytes* place = nullptr;
    for (auto& one : authority.crls) {
      const auto there = crypto::crl_from_der(one);
      if (!there || !crypto::have_same_scope(*there, added[i]))
        continue;
      if (added[i].last_update() < there->last_update())
        return field_error(errc::invalid_argument, "/crls/" + std::to_string(i),
                           "expected a list not older than the one of " + added[i].issuer() +
                               " that is there");
      place = &one;
    }
    if (place != nullptr)
      *place = added[i].der();
    else
      authority.crls.push_back(added[i].der());
  }
  return {};
}

} // namespace

void add_denial_operations(operations& to, const rooms&) {
  const std::string attestation = "/custos/v1/trust-authority-clusters/{cluster}/attestation";
  const auto denials = attestation + "/denials";
  to.read({"GET", denials, denials_service + ".list", p::retrieve_tpm_host_certificates,
           "Lists the denials, and whether the nodes agree on them"},
          [](call& c) { return read_shown(c.nodes, "denials"); });
  to.read({"GET", denials + "/{name}", denials_service + ".get", p::retrieve_tpm_host_certificates,
           "One denial"},
          [](call& c) { return read_shown(c.nodes, "denials", c.at("name")); });
  to.change({"PUT", denials + "/{name}", denials_service + ".put", p::configure_host_certificates,
             "Denies TPMs or an attestation key on every node"},
            denial_of, [](call& c, const std::string& document) {
              return c.nodes.put("denials", c.at("name"), document);
            });
  to.change({"DELETE", denials + "/{name}", denials_service + ".delete",
             p::configure_host_certificates, "Removes a denial from every node"},
            [](call& c) { return c.nodes.erase("denials", c.at("name")); });
  to.change(
      {"POST", attestation + "/ca-certificates/{name}/crls",
       "custos.attestation:CaCertificates.addCrls", p::configure_host_certificates,
       "Adds CRLs to a TPM CA on every node; each replaces the previous one from the same issuer"},
      crls_of, [](call& c, const crl_list& added) {
        return edit_stored<tpm_ca>(c.nodes, c.at("name"), [&added](auto& authority) {
          return merge_crls(*authority, added);
        });
      });
}

} // namespace custos::coordinator
