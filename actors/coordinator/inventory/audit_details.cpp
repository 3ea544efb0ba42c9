#include "actors/coordinator/inventory/audit_details.hpp"

#include "adapters/crypto/x509.hpp"
#include "adapters/json/member.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// Returns the SHA-256 over the DER of all certificates, which for one is its usual fingerprint.
bj::value certificate_digest_of(const member* m) {
  if (m == nullptr)
    return nullptr;
  const auto certificates = crypto::certificates_from_pem(as_bytes(m->certificate));
  if (!certificates)
    return "(unreadable)";
  bytes all;
  for (const auto& one : *certificates)
    all.insert(all.end(), one.der().begin(), one.der().end());
  return bj::string(crypto::hex(crypto::sha256(all)));
}

bj::value member_url_of(const member* m) {
  return m == nullptr ? bj::value() : bj::value(bj::string(m->url));
}

} // namespace

std::vector<audit::member_change> member_difference(const member* before, const member* after,
                                                    const std::string& prefix) {
  return {
      {prefix + "certificate_sha256", certificate_digest_of(before), certificate_digest_of(after)},
      {prefix + "url", member_url_of(before), member_url_of(after)}};
}

std::vector<audit::member_change> forgotten_binding(const bj::object& binding) {
  std::vector<audit::member_change> out;
  out.push_back({"ek_spki_sha256", json::value_of(binding, "ek_spki_sha256"), nullptr});
  if (json::is_true(binding, "quarantined"))
    out.push_back({"quarantined", true, false});
  return out;
}

} // namespace custos::coordinator
