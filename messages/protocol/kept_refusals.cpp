#include "messages/protocol/kept_refusals.hpp"

#include "adapters/crypto/x509.hpp"
#include "adapters/json/member.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::protocol {

namespace {

std::string id_of_withdrawal(const boost::json::value& entry) {
  return json::text_of(json::object_in(entry), "id");
}

/// Returns the ids that were kept. The stored entries come first, so that nothing changes if the
/// written ones are among them.
std::vector<std::string> keep_withdrawals(const boost::json::array& stored,
                                          boost::json::array& written) {
  std::vector<std::string> out;
  for (const auto& one : stored)
    if (auto id = id_of_withdrawal(one); !std::ranges::contains(written, id, id_of_withdrawal))
      out.push_back(std::move(id));
  if (out.empty())
    return out;
  auto all = stored;
  for (const auto& one : written)
    if (!std::ranges::contains(stored, id_of_withdrawal(one), id_of_withdrawal))
      all.push_back(one);
  written = std::move(all);
  return out;
}

result<std::vector<crypto::certificate_revocation_list>>
crls_in(const boost::json::object& authority) {
  std::vector<crypto::certificate_revocation_list> out;
  for (const auto& pem : json::texts_of(authority, "crls")) {
    CUSTOS_TRY(auto one, crypto::crl_from_pem(as_bytes(pem)));
    out.push_back(std::move(one));
  }
  return out;
}

/// Returns the names of the lists that were kept. The stored order stays, as for withdrawals.
result<std::vector<std::string>> keep_newer_crls(const boost::json::object& stored,
                                                 boost::json::object& into) {
  CUSTOS_TRY(auto written, crls_in(into));
  CUSTOS_TRY(const auto current, crls_in(stored));
  std::vector<std::string> out;
  boost::json::array all;
  for (const auto& one : current) {
    const auto same = std::ranges::find_if(
        written, [&one](const auto& other) { return crypto::have_same_scope(one, other); });
    const bool stays = same == written.end() || same->last_update() < one.last_update();
    all.emplace_back(stays ? one.pem() : same->pem());
    if (stays)
      out.push_back("the CRL of " + one.issuer());
    if (same != written.end())
      written.erase(same);
  }
  for (const auto& one : written)
    all.emplace_back(one.pem());
  if (!out.empty())
    into["crls"] = std::move(all);
  return out;
}

} // namespace

result<std::vector<std::string>> keep_refusals(object_kind kind, const boost::json::object& stored,
                                               boost::json::object& into) {
  if (kind == object_kind::tpm_ca && !json::array_of(into, "crls").empty())
    return keep_newer_crls(stored, into);
  std::vector<std::string> out;
  if (kind == object_kind::base_image)
    for (const auto* const list : {"withdrawn_firmware", "withdrawn_parts"})
      if (!json::array_of(into, list).empty())
        for (const auto& id :
             keep_withdrawals(json::array_of(stored, list), into[list].get_array()))
          out.push_back("the withdrawal of " + id);
  return out;
}

} // namespace custos::protocol
