#include "actors/coordinator/members/key_handover.hpp"

#include "actors/coordinator/documents/key_holders.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/json/member.hpp"

#include <boost/json.hpp>
#include <functional>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

const std::string key_holders_kind = "key-holders";

using holder_change = std::function<result<void>(bj::object&)>;

/// Changes the document of a TPM, and creates it first if there is none.
async<> change_holder(const cluster_nodes& nodes, owner_id tpm, holder_change change) {
  const auto name = to_hex(tpm);
  auto changed = co_await nodes.edit(key_holders_kind, name, change);
  if (changed || changed.failure().code != errc::not_found)
    co_return changed;
  bj::object fresh;
  CUSTOS_CO_CHECK(change(fresh));
  auto made = co_await nodes.create(key_holders_kind, name, bj::serialize(fresh));
  if (made || made.failure().code != errc::already_exists)
    co_return made;
  co_return co_await nodes.edit(key_holders_kind, name, change);
}

} // namespace

async<bool> supports_owners(cluster_nodes nodes) {
  CUSTOS_CO_TRY(const auto version, co_await nodes.read_if_there("cluster-version", "cluster"));
  co_return json::number_of(version, "number") >= cluster_version_owners;
}

async<std::optional<owner_id>> bound_tpm(cluster_nodes nodes, std::string host) {
  CUSTOS_CO_TRY(const auto binding, co_await nodes.read_if_there("hosts", host));
  if (binding.empty())
    co_return std::optional<owner_id>();
  CUSTOS_CO_TRY(const auto ek, crypto::from_hex(json::text_of(binding, "ek_spki_sha256")));
  co_return std::optional(tpm_id(ek));
}

async<std::vector<std::string>> hand_over_keys(cluster_nodes nodes, key_owner from, owner_id to,
                                               bool move) {
  CUSTOS_CO_TRY(const auto giver, co_await nodes.read_if_there(key_holders_kind, to_hex(from.id)));
  CUSTOS_CO_TRY(const auto keys, keys_held_by(from, giver));
  const holder_change receive = [&keys](bj::object& o) { return receive_keys(o, keys); };
  CUSTOS_CO_CHECK(co_await change_holder(nodes, to, receive));
  const holder_change finish = [&keys, move](bj::object& o) {
    finish_giving(o, keys, move);
    return result<void>();
  };
  CUSTOS_CO_CHECK(co_await change_holder(nodes, from.id, finish));
  co_return keys.owners;
}

async<std::vector<std::string>> take_keys_back(cluster_nodes nodes, key_owner from, owner_id to) {
  CUSTOS_CO_TRY(const auto giver, co_await nodes.read_if_there(key_holders_kind, to_hex(from.id)));
  CUSTOS_CO_TRY(const auto receiver, co_await nodes.read_if_there(key_holders_kind, to_hex(to)));
  const auto keys = keys_received_from(from.id, giver, receiver);
  if (keys.owners.empty())
    co_return keys.owners;
  // If the keys were moved, nobody else can open them, so the giver gets them back first.
  const holder_change receive = [&keys](bj::object& o) { return receive_keys(o, keys); };
  if (json::number_of(giver, "first_generation") > 0)
    CUSTOS_CO_CHECK(co_await change_holder(nodes, from.id, receive));
  const holder_change drop = [&keys](bj::object& o) {
    drop_keys(o, keys);
    return result<void>();
  };
  CUSTOS_CO_CHECK(co_await change_holder(nodes, to, drop));
  co_return keys.owners;
}

} // namespace custos::coordinator
