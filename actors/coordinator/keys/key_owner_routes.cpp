// The operations that decide which machine has which keys: hand-over and admission.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/hosts/admission.hpp"
#include "actors/coordinator/keys/key_consent.hpp"
#include "actors/coordinator/keys/key_handover.hpp"
#include "actors/coordinator/keys/key_listing.hpp"
#include "actors/coordinator/keys/key_operations.hpp"
#include "actors/coordinator/keys/lost_generations.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"
#include "messages/config_commands.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

struct handover_request {
  std::string from; ///< A host id, or an owner as a refusal prints it.
  bool move = false;
  bool undo = false;
};

result<handover_request> read_handover(std::string_view body) {
  CUSTOS_TRY(auto spec, json::parse_object(body, body_bytes_max));
  CUSTOS_TRY(auto from, spec.string("from", object_name_bytes_max));
  CUSTOS_TRY(const auto move, spec.optional_boolean("move"));
  CUSTOS_TRY(const auto undo, spec.optional_boolean("undo"));
  CUSTOS_CHECK(spec.finish());
  if (!is_host_name(from))
    return bad_object_name("/from");
  if (move.value_or(false) && undo.value_or(false))
    return field_error(errc::invalid_argument, "/undo", "expected only one of move and undo");
  return handover_request{std::move(from), move.value_or(false), undo.value_or(false)};
}

/// An owner takes precedence over a host id, because a host could choose an owner as its name.
async<key_giver> giver_named(const cluster_nodes& nodes, std::string name) {
  if (const auto owner = parse_host_owner(name)) {
    key_giver named{owner->id, owner->generation};
    named.are_all_keys_known = true;
    co_return named;
  }
  CUSTOS_CO_TRY(const auto tpm, co_await bound_tpm(nodes, name));
  if (!tpm)
    co_return field_error(errc::not_found, "/from",
                          "host " + name +
                              " is not bound to a TPM. If it was forgotten, try to open one of its "
                              "keys, and use the owner that the refusal prints");
  key_giver out{*tpm};
  keyprovider::register_query filter;
  filter.host = name;
  const auto listed = co_await all_key_entries(nodes, filter);
  if (!listed && listed.failure().code == errc::unsupported)
    co_return out; // Nodes of an earlier release have no register.
  CUSTOS_CO_CHECK(listed);
  out.are_all_keys_known = listed->warnings.empty();
  for (const auto& entry : listed->entries) {
    const auto owner = parse_host_owner(json::text_of(json::object_in(entry), "owner_id"));
    out.registered_keys += owner ? 1U : 0U;
    if (owner && owner->id == *tpm)
      out.newest_registered = std::max(out.newest_registered, owner->generation);
  }
  co_return out;
}

/// Returns the keys that a host loses, in words. It is empty if the keys are only copied.
std::string loss_in_handover(const handover_request& asked, const key_giver& from,
                             const std::string& host) {
  if (asked.undo)
    return host + " loses the keys that it has from " + asked.from + ".";
  if (!asked.move)
    return {};
  std::string out = asked.from + " loses all of its own keys, including that of its root disk.";
  if (from.registered_keys != 0) {
    out.append(" This moves ").append(std::to_string(from.registered_keys));
    out.append(from.registered_keys == 1 ? " registered key from " : " registered keys from ");
    out.append(asked.from).append(" to ").append(host);
    out.append("; see `custos key list --host ").append(asked.from).append("`.");
  }
  return out;
}

/// The nodes' own records have the owners that each TPM gained and lost.
void record_handover(call& c, const handover_request& asked) {
  const bj::value giver = bj::string(asked.from);
  const bj::value nobody;
  const auto* const member = asked.move ? "keys_moved_from" : "keys_from";
  c.note_change(member, asked.undo ? giver : nobody, asked.undo ? nobody : giver);
}

async<reply> give_keys(const rooms& in, call& c, const handover_request& asked) {
  const auto host = c.at("host");
  CUSTOS_CO_TRY(const bool supported, co_await supports_owners(c.nodes));
  if (!supported)
    co_return make_error(errc::unsupported, "keys have owners only after all nodes are upgraded");
  CUSTOS_CO_TRY(auto from, co_await giver_named(c.nodes, asked.from));
  bool knows_all_keys = true;
  if (!asked.undo) {
    CUSTOS_CO_TRY(knows_all_keys, co_await add_lost_generations(in, asked.from, from));
    from.are_all_keys_known &= knows_all_keys;
  }
  CUSTOS_CO_TRY(const auto to, co_await bound_tpm(c.nodes, host));
  if (!to)
    co_return field_error(errc::not_found, "host",
                          "host " + host +
                              " is not bound to a TPM: let it attest, or run `custos host bind`");
  if (from.tpm == *to && (!from.generation || asked.undo))
    co_return field_error(errc::invalid_argument, "/from",
                          asked.from + " has the same TPM as " + host + ": name another host");
  const auto kind = asked.move ? handover_kind::move : handover_kind::copy;
  auto work = asked.undo ? plan_taking_back(c.nodes, from.tpm, *to)
                         : plan_handover(c.nodes, from, *to, kind);
  CUSTOS_CO_TRY(const auto planned, co_await std::move(work));
  if (auto loss = loss_in_handover(asked, from, host); !loss.empty() && !planned.writes.empty()) {
    CUSTOS_CO_CHECK(co_await require_consent_to_loss(c.nodes, planned.writes, std::move(loss)));
  }
  CUSTOS_CO_CHECK(co_await c.nodes.write_all(planned.writes));
  co_await in.authorities.bring_up_to_date(c.run, c.at("cluster"), 1);
  bj::object out;
  out["from"] = asked.from;
  out["host"] = host;
  out["owners"] = bj::value_from(planned.owners);
  if (!knows_all_keys)
    out["may_miss_keys"] = true;
  if (!planned.writes.empty())
    record_handover(c, asked);
  co_return out;
}

async<reply> admit_member(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto host, trusted_host(*in.known, c.at("host")));
  CUSTOS_CO_TRY(const bool is_new,
                co_await admit_host(in, c.run, c.nodes, host, admission_by::command));
  CUSTOS_CO_TRY(const auto status, co_await attest_host(in, c, host));
  bj::object out;
  out["host"] = host.id;
  out["outcome"] = is_new ? "bound" : "unchanged";
  out["attested"] = status.state == "attested";
  if (!status.error.empty())
    out["details"] = status.error;
  co_return out;
}

} // namespace

void add_key_owner_operations(operations& to, const rooms& in) {
  const std::string host = "/custos/v1/trust-authority-clusters/{cluster}/attestation/hosts/{host}";
  to.change({"POST", host + "/keys", "custos:Hosts.giveKeys", privilege::manage_kms_trust,
             "Lets this host open the current keys of the host or owner in `from`; `move` also "
             "takes them from that host, and `undo` reverses a hand-over",
             200, false},
            read_handover,
            [&in](call& c, const handover_request& asked) { return give_keys(in, c, asked); });
  to.change({"POST", host + "/admit", "custos:Hosts.admit", privilege::manage_trusted_hosts,
             "Binds a member of a trusted cluster to the TPM that it reports, and makes it attest",
             200, false},
            [&in](call& c) { return admit_member(in, c); });
  add_key_register_operations(to, in);
}

} // namespace custos::coordinator
