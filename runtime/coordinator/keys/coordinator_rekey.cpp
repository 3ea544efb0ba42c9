#include "runtime/coordinator/keys/coordinator_rekey.hpp"

#include "adapters/files/files.hpp"
#include "adapters/jose/jose.hpp"
#include "cluster/rekey/coordinator_client.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "runtime/coordinator/group/data_folder.hpp"
#include "runtime/program/identity.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

namespace {

/// An attempt that is not committed within so many looks was probably abandoned.
constexpr unsigned eager_looks = 300;
constexpr unsigned looks_per_late_fetch = 30;

using shared_identities = std::map<std::string, http::tls_identity>;

result<shared_identities> make_shared_identities(const coordinator_options& options,
                                                 const crypto::certificate& server) {
  shared_identities out;
  CUSTOS_TRY(const auto group, generate_group_keys());
  out["group"] = {group.ca.pem(), group.ca_key};
  CUSTOS_TRY(out["principal"], make_identity(options.name, {}));
  if (options.tls_certificate.empty()) {
    auto addresses = server.dns_names();
    std::ranges::move(server.ip_addresses(), std::back_inserter(addresses));
    CUSTOS_TRY(out["coordinator"], make_identity(server.common_name(), addresses));
  }
  return out;
}

result<void> install_shared_key(const coordinator_options& options, const cluster::key_vault& vault,
                                const protocol::shared_key& shared, const crypto::key& own) {
  CUSTOS_TRY(const auto der, jose::decrypt_ecdh_es_a256kw(own, shared.key));
  CUSTOS_TRY(const auto key, crypto::private_key_from_pkcs8(der.reveal_secret()));
  if (shared.name == "principal") {
    const std::filesystem::path data_dir = options.data_dir;
    CUSTOS_TRY(const auto before, vault.read(data_dir / "principal.key"));
    if (!before.same_public(key)) // An interrupted installation may have replaced it already.
      CUSTOS_CHECK(vault.write(data_dir / former_signing_key_name, before));
  }
  if (shared.name == "coordinator" || shared.name == "principal")
    return store_shared_identity(options, vault, shared.name, {shared.certificate, key});
  if (shared.name != "group" || !belongs_to_group(options.data_dir))
    return {};
  CUSTOS_TRY(const auto ca, crypto::certificate_from_pem(as_bytes(shared.certificate)));
  CUSTOS_TRY(const auto store, open_group_store(options.data_dir));
  return store_group_keys(*store, {key, ca}, vault);
}

} // namespace

result<protocol::rekey_order>
order_for_coordinators(const coordinator_options& options, const coordinator_identities& identities,
                       const std::vector<cluster::group::roster_entry>& roster,
                       const std::string& attempt) {
  for (const auto& one : roster)
    if (one.rekey_attempt != attempt)
      return make_error(errc::unavailable, "the coordinator " + one.name +
                                               " has not made a new key. Start or upgrade it, or "
                                               "run `custos server remove " +
                                               one.name + "`");
  CUSTOS_TRY(const auto shared, make_shared_identities(options, identities.server_certificate));
  protocol::rekey_order out;
  out.coordinator_certificate = identities.server_certificate.pem();
  if (const auto server = shared.find("coordinator"); server != shared.end())
    out.former_coordinator_certificate =
        std::exchange(out.coordinator_certificate, server->second.certificate_chain_pem);
  for (const auto& one : roster) {
    CUSTOS_TRY(const auto key, crypto::public_key_from_spki(one.next_key));
    protocol::rekey_grantee to{identities.client_certificate.common_name(), key.public_pem()};
    for (const auto& [name, identity] : shared) {
      CUSTOS_TRY(auto jwe,
                 jose::encrypt_ecdh_es_a256kw(key, protocol::key_id_of(key),
                                              identity.private_key.pkcs8_der().reveal_secret()));
      to.shared.push_back({name, identity.certificate_chain_pem, std::move(jwe)});
    }
    out.grantees.push_back(std::move(to));
  }
  return out;
}

result<void> install_rekey_grant(const coordinator_options& options,
                                 const cluster::key_vault& vault) {
  const std::filesystem::path data_dir = options.data_dir;
  const cluster::pending_keys pending(data_dir, vault);
  CUSTOS_TRY(const auto grant, pending.stored_grant());
  if (!grant)
    return {};
  for (const auto& shared : grant->access.shared)
    CUSTOS_CHECK(install_shared_key(options, vault, shared, grant->key));
  CUSTOS_CHECK(vault.write(data_dir / cluster::rekeyed_key_name, grant->key));
  CUSTOS_CHECK(files::replace_file(data_dir / cluster::rekeyed_certificate_name,
                                   as_bytes(grant->access.certificate), 0644));
  log_info("coordinator.rekeyed", {{"key", protocol::key_id_of(grant->key)}});
  return pending.clear();
}

result<bool> rekey_follower::follow(const coordinator::rekey_request& request,
                                    cluster::group::roster_entry& own) {
  if (own.rekey_attempt != request.attempt) {
    CUSTOS_TRY(const auto key, keys_.key_for(request.attempt));
    own.rekey_attempt = request.attempt;
    own.next_key = key.spki_der();
    looks_ = 0;
  }
  if (fetching_.valid())
    return fetching_.wait_for(std::chrono::seconds(0)) == std::future_status::ready
               ? fetching_.get()
               : result<bool>(false);
  if (++looks_ < eager_looks || looks_ % looks_per_late_fetch == 0) {
    const auto outcome = std::make_shared<std::promise<result<bool>>>();
    fetching_ = outcome->get_future();
    fetcher_.post([this, request, outcome] {
      outcome->set_value(keys_.fetch_grant(request.node_urls, request.trusted_pem));
    });
  }
  return false;
}

} // namespace custos::runtime
