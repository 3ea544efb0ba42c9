#include "cluster/rekey/rekey_record.hpp"

#include "adapters/crypto/succession.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/protocol/client_certificate.hpp"

namespace custos::cluster {

namespace {

result<void> check_rekey_order(const cluster_keys& current, const sealer& seals,
                               const config_snapshot& config, const protocol::rekey_order& order) {
  const auto* const last = config.latest_rekey();
  const auto done = last == nullptr ? 0 : last->number;
  if (order.number != done + 1 || crypto::rekey_number(current.ca_certificate) != done)
    return field_error(errc::invalid_argument, "/number",
                       "rekey " + std::to_string(order.number) + " cannot follow rekey " +
                           std::to_string(done) + ". Run `custos cluster rekey` again");
  if (order.grantees.empty() || order.grantees.size() > protocol::rekey_grantees_max)
    return field_error(errc::invalid_argument, "/grantees",
                       "expected 1 to " + std::to_string(protocol::rekey_grantees_max));
  if (!config.data_keys.contains(order.data_key) || text_of(seals.current()) != order.data_key)
    return field_error(errc::unavailable, "/data_key", "the new data key is not in use. Try again");
  return {};
}

result<rekey_grant> make_rekey_grant(const cluster_keys& next, const config_snapshot& config,
                                     const protocol::rekey_order& order,
                                     const protocol::rekey_grantee& to) {
  if (!config.principals.contains(to.name))
    return field_error(errc::invalid_argument, "/grantees",
                       "one of them has no access to the nodes. See `custos admin list`");
  CUSTOS_TRY(const auto key, crypto::public_key_from_pem(as_bytes(to.public_key)));
  CUSTOS_TRY(auto chain,
             certify_client(next, to.name, protocol::current_generation(config, to.name), key));
  const protocol::granted_access access{std::move(chain), next.ca_certificate.pem(),
                                        order.coordinator_certificate, to.shared};
  return rekey_grant{protocol::key_id_of(key), boost::json::serialize(protocol::encode(access))};
}

} // namespace

result<rekey_record> make_rekey_record(const cluster_keys& current, const sealer& seals,
                                       const config_snapshot& config,
                                       const protocol::rekey_order& order, std::int64_t now) {
  CUSTOS_CHECK(check_rekey_order(current, seals, config, order));
  CUSTOS_TRY(const auto next, next_cluster_keys(current));
  rekey_record out;
  out.number = order.number;
  out.began = std::max<std::int64_t>(now, 0);
  out.data_key_created = config.data_keys.find(order.data_key)->second.created;
  CUSTOS_TRY(out.keys, seals.seal(serialize(next).reveal_secret(), rekey_use));
  for (const auto& [name, provider] : config.key_providers)
    for (const auto& key : provider.primary_keys)
      out.old_primary_keys.push_back(key.id);
  if (const auto* const last = config.latest_rekey())
    out.former_signers = last->former_signers;
  out.former_signers.push_back(current.ca_certificate.der());
  if (const auto& pem = order.former_coordinator_certificate; !pem.empty()) {
    CUSTOS_TRY(const auto former, crypto::certificate_from_pem(as_bytes(pem)));
    out.former_signers.push_back(former.der());
  }
  for (const auto& to : order.grantees) {
    CUSTOS_TRY(out.grants.emplace_back(), make_rekey_grant(next, config, order, to));
  }
  return out;
}

result<rekey_record> finished_rekey_record(const config_snapshot& config) {
  const auto* const last = config.latest_rekey();
  if (last == nullptr)
    return make_error(errc::not_found, "no rekey has begun. Run `custos cluster rekey`");
  if (const auto left = protocol::rekey_state_of(config).providers; !left.empty())
    return make_error(errc::revision_conflict,
                      "the provider " + left.front().name +
                          " still has an old primary key. Run `custos cluster rekey --finish`");
  auto out = *last;
  out.is_finished = true;
  return out;
}

config_command rekey_command(const rekey_record& record, const config_snapshot& config) {
  return {.kind = object_kind::rekey,
          .name = rekey_record_name,
          .document = write_object(record),
          .if_revision = config.revision,
          .actor = "cluster"};
}

result<std::optional<cluster_keys>> newer_keys(const cluster_keys& current, const sealer& seals,
                                               const config_snapshot& config) {
  const auto* const record = config.latest_rekey();
  if (record == nullptr || record->number <= crypto::rekey_number(current.ca_certificate))
    return std::optional<cluster_keys>();
  CUSTOS_TRY(const auto opened, seals.open(record->keys, rekey_use));
  CUSTOS_TRY(auto next, parse_cluster_keys(opened.reveal_secret()));
  next.cluster_id = current.cluster_id; // A restore gives the cluster a new id.
  return std::optional(std::move(next));
}

} // namespace custos::cluster
