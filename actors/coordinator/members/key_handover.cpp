#include "actors/coordinator/members/key_handover.hpp"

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

async<> add_entries(const cluster_nodes& nodes, owner_id tpm, const received_entries& entries) {
  return change_holder(nodes, tpm, [&entries](bj::object& o) { return receive_keys(o, entries); });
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

async<std::string> host_with_tpm(cluster_nodes nodes, owner_id tpm) {
  const auto member = R"("ek_spki_sha256":")" + to_hex(tpm); // Documents are in canonical form.
  std::string found;
  list_order order{{}, "hosts"};
  order.each = [&member, &found](const kept_object& one) {
    if (one.document.find(member) != std::string::npos)
      found = one.name;
    return found.empty();
  };
  CUSTOS_CO_CHECK(co_await nodes.list(std::move(order)));
  co_return found;
}

async<std::vector<std::string>> hand_over_keys(cluster_nodes nodes, key_giver from, owner_id to,
                                               handover_kind kind) {
  if (from.tpm == to) {
    const key_owner own{owner_kind::host, to, from.generation.value_or(0)};
    received_entries regained;
    regained.insert(regained_entry(to_string(own), to));
    CUSTOS_CO_CHECK(co_await add_entries(nodes, to, regained));
    co_return owners_in(regained);
  }
  CUSTOS_CO_TRY(const auto giver, co_await nodes.read_if_there(key_holders_kind, to_hex(from.tpm)));
  CUSTOS_CO_TRY(const auto keys, keys_to_give(from, giver, kind));
  CUSTOS_CO_CHECK(co_await add_entries(nodes, to, keys.entries));
  const holder_change finish = [&keys, kind](bj::object& o) {
    finish_giving(o, keys, kind);
    return result<void>();
  };
  CUSTOS_CO_CHECK(co_await change_holder(nodes, from.tpm, finish));
  co_return owners_in(keys.entries);
}

async<std::vector<std::string>> take_keys_back(cluster_nodes nodes, owner_id from, owner_id to) {
  CUSTOS_CO_TRY(const auto receiver, co_await nodes.read_if_there(key_holders_kind, to_hex(to)));
  const auto reversal = reversal_of(from, receiver);
  if (!reversal.regained.empty())
    CUSTOS_CO_CHECK(co_await add_entries(nodes, from, reversal.regained));
  const holder_change drop = [&reversal](bj::object& o) {
    drop_keys(o, reversal.dropped);
    return result<void>();
  };
  if (!reversal.dropped.empty())
    CUSTOS_CO_CHECK(co_await change_holder(nodes, to, drop));
  co_return owners_in(reversal.dropped);
}

} // namespace custos::coordinator
