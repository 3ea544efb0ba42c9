#include "actors/coordinator/rekey/new_authority.hpp"

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/services/service_documents.hpp"
#include "adapters/crypto/succession.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

/// Returns whether the PEM text has a CA that the coordinator's links lead away from.
bool has_former_ca(const rooms& in, const std::string& pem) {
  const auto anchors = crypto::certificates_from_pem(as_bytes(pem));
  return anchors && crypto::pem_of_all(crypto::follow_links(*anchors, in.ca_links)) !=
                        crypto::pem_of_all(*anchors);
}

/// Returns the services that name a former CA, each with `ca` in its place.
std::vector<service_info> services_with(const rooms& in, const std::string& ca) {
  std::vector<service_info> out;
  const auto is_former = [&in](const std::string& pem) { return has_former_ca(in, pem); };
  for (const auto type : service_types)
    for (auto& service : in.known->services(type)) {
      if (std::erase_if(service.trusted_ca, is_former) == 0)
        continue;
      if (std::ranges::count(service.trusted_ca, ca) == 0)
        service.trusted_ca.push_back(ca);
      out.push_back(std::move(service));
    }
  return out;
}

/// The nodes come last, because their entries show whether the work is done.
result<void> store_new_authority(const rooms& in, std::vector<member> nodes,
                                 const std::string& ca) {
  for (const auto& service : services_with(in, ca))
    CUSTOS_CHECK(in.known->change_service(service));
  for (const auto& cluster : in.known->clusters())
    if (cluster.type == cluster_type::trusted && in.known->desired(cluster.id).revision != 0)
      CUSTOS_CHECK(in.trusted.renew(nullptr, cluster.id, [](desired_services& desired) {
        desired.minimum_revision = desired.revision + 1;
        return result<void>();
      }));
  for (auto& node : nodes) {
    node.certificate = ca;
    CUSTOS_CHECK(in.known->change_member(node));
  }
  return {};
}

} // namespace

async<protocol::rekey_state> read_rekey_state(const cluster_nodes& nodes) {
  const http::call get("GET", protocol::rekey_path);
  CUSTOS_CO_TRY(const auto answer, co_await nodes.ask_object(get));
  co_return protocol::decode<protocol::rekey_state>(answer);
}

async<std::string> former_audit_signers(const rooms& in) {
  std::string out;
  for (const auto& signer : in.audit_signers)
    if (signer.der() != in.server_certificate.der())
      out += signer.pem();
  if (in.ca_links.empty())
    co_return out;
  for (const auto& cluster : in.authorities.ids())
    if (const auto nodes = in.authorities.nodes_of(cluster)) {
      CUSTOS_CO_TRY(const auto state, co_await read_rekey_state(*nodes));
      out += state.former_signers;
    }
  co_return out;
}

async<> adopt_new_authority(const rooms& in) {
  if (in.ca_links.empty())
    co_return result<void>();
  const auto is_outdated = [&in](const member& node) {
    return has_former_ca(in, node.certificate);
  };
  for (const auto& cluster : in.authorities.ids()) {
    const auto nodes = in.authorities.nodes_of(cluster);
    if (!nodes ||
        (std::ranges::none_of(nodes->all(), is_outdated) && services_with(in, "").empty()))
      continue;
    CUSTOS_CO_TRY(const auto state, co_await read_rekey_state(*nodes));
    CUSTOS_CO_TRY(const auto ca, crypto::certificate_from_pem(as_bytes(state.ca)));
    if (!state.uses_new_primary_keys() || ca.spki_der() != in.ca_links.front().spki_der())
      continue;
    const auto store = [&, pem = ca.pem()] {
      return store_new_authority(in, in.known->members(cluster), pem);
    };
    CUSTOS_CO_CHECK(co_await ask_actor(in, store));
    in.audit({"coordinator", "", "custos:Rekey.follow", cluster, "ok",
              "the hosts get the CA of rekey " + std::to_string(state.number)});
    for (const auto& one : in.known->clusters())
      start_on_actor(in, in.following.catch_up(one.id));
  }
  co_return result<void>();
}

} // namespace custos::coordinator
