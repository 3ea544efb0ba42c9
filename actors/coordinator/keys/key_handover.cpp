#include "actors/coordinator/keys/key_handover.hpp"

#include "adapters/json/member.hpp"
#include "messages/configuration/editable.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <boost/json.hpp>
#include <functional>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

const std::string key_holders_kind = "key-holders";

struct edited_holder {
  std::string name;
  std::optional<bj::object> before;
  cluster::editable<key_holder> after;
};

edited_holder holder_to_edit(const std::string& name, const std::optional<bj::object>& stored) {
  return {name, stored, cluster::editable<key_holder>(stored.value_or(bj::object()))};
}

async<edited_holder> read_holder(const cluster_nodes& nodes, owner_id tpm) {
  CUSTOS_CO_TRY(const auto stored, co_await nodes.read_document(key_holders_kind, to_hex(tpm)));
  co_return holder_to_edit(to_hex(tpm), stored);
}

void add_holder(planned_handover& to, const edited_holder& holder) {
  if (const auto after = holder.after.document(); after != holder.after.stored())
    to.writes.push_back(
        {object_kind::key_holder, holder.name, json::canonical(after),
         protocol::digest_of_document(holder.before ? json::canonical(*holder.before) : "")});
}

/// Replaces a TPM wherever the holder's entries name it as a giver.
void replace_giver(edited_holder& holder, const std::string& from, const std::string& to) {
  received_entries entries;
  for (const auto& entry : holder.after->received)
    entries.insert(boost::replace_all_copy(entry, " " + from, " " + to));
  holder.after->received.assign(entries.begin(), entries.end());
}

/// Names the new TPM as the giver in earlier hand-overs, so that they can still be undone.
async<> follow_new_tpm(const cluster_nodes& nodes, std::string from, std::string to,
                       planned_handover& out) {
  CUSTOS_CO_TRY(const auto all, co_await nodes.read_all(key_holders_kind));
  for (const auto& one : all.objects) {
    if (one.name == to || one.name == from || one.document.find(" " + from) == std::string::npos)
      continue;
    auto holder = holder_to_edit(one.name, json::parsed_object(one.document));
    replace_giver(holder, from, to);
    add_holder(out, holder);
  }
  co_return result<void>();
}

} // namespace

async<bool> supports_owners(cluster_nodes nodes) {
  co_return co_await nodes.has_version(cluster_version_owners);
}

async<std::optional<owner_id>> bound_tpm(cluster_nodes nodes, std::string host) {
  CUSTOS_CO_TRY(const auto binding, co_await nodes.read_if_there("hosts", host));
  if (binding.empty())
    co_return std::optional<owner_id>();
  co_return std::optional(tpm_id(cluster::decode_object<host_binding>(binding).ek_spki_sha256));
}

async<std::string> other_with_keys(cluster_nodes nodes, std::string kind, std::string host,
                                   std::vector<std::string> keys) {
  std::string found;
  list_order order{{}, kind};
  order.each = [&](const kept_object& one) {
    const auto is_named = [&one](const std::string& key) {
      return one.document.find('"' + key + '"') != std::string::npos;
    };
    if (one.name != host && std::ranges::any_of(keys, is_named))
      found = one.name;
    return found.empty();
  };
  CUSTOS_CO_CHECK(co_await nodes.list(std::move(order)));
  co_return found;
}

async<planned_handover> plan_handover(cluster_nodes nodes, key_giver from, owner_id to,
                                      handover_kind kind) {
  planned_handover out;
  CUSTOS_CO_TRY(auto receiver, co_await read_holder(nodes, to));
  CUSTOS_CO_TRY(auto giver, co_await read_holder(nodes, from.tpm));
  given_keys keys;
  if (from.tpm == to) {
    const key_owner own{owner_kind::host, to, from.generation.value_or(0)};
    keys.entries.insert(regained_entry(to_string(own), to));
  } else if (is_handed_over(from, *giver.after, *receiver.after, kind)) {
    out.owners = owners_in(reversal_of(from.tpm, *receiver.after).dropped);
    co_return out;
  } else {
    CUSTOS_CO_TRY(keys, keys_to_give(from, *giver.after, kind));
    finish_giving(*giver.after, keys, kind);
  }
  CUSTOS_CO_CHECK(receive_keys(*receiver.after, keys.entries));
  if (kind == handover_kind::new_tpm)
    replace_giver(receiver, giver.name, receiver.name);
  add_holder(out, receiver);
  add_holder(out, giver);
  if (kind == handover_kind::new_tpm)
    CUSTOS_CO_CHECK(co_await follow_new_tpm(nodes, giver.name, receiver.name, out));
  out.owners = owners_in(keys.entries);
  co_return out;
}

async<planned_handover> plan_taking_back(cluster_nodes nodes, owner_id from, owner_id to) {
  CUSTOS_CO_TRY(auto receiver, co_await read_holder(nodes, to));
  CUSTOS_CO_TRY(auto giver, co_await read_holder(nodes, from));
  const auto reversal = reversal_of(from, *receiver.after);
  if (!reversal.regained.empty())
    CUSTOS_CO_CHECK(receive_keys(*giver.after, reversal.regained));
  if (!reversal.dropped.empty())
    drop_keys(*receiver.after, reversal.dropped);
  planned_handover out;
  add_holder(out, giver);
  add_holder(out, receiver);
  out.owners = owners_in(reversal.dropped);
  co_return out;
}

} // namespace custos::coordinator
