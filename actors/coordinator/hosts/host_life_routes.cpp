// The life of a host: it gets another name, another TPM, or no keys.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/hosts/admission.hpp"
#include "actors/coordinator/hosts/host_changes.hpp"
#include "actors/coordinator/hosts/judged_hosts.hpp"
#include "actors/coordinator/impact/followers.hpp"
#include "actors/coordinator/inventory/audit_details.hpp"
#include "actors/coordinator/keys/key_handover.hpp"
#include "actors/coordinator/keys/lost_generations.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/json/cause.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/checks.hpp"
#include "messages/config_commands.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/earlier/cause_in_words.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/boot_order.hpp"
#include "messages/protocol/host_documents.hpp"
#include "messages/protocol/impact/impact.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;
using json::number_of;

namespace {

const std::string judged_host =
    "/custos/v1/trust-authority-clusters/{cluster}/attestation/hosts/{host}";

/// Returns why the TPM is not free for this host, or an empty text.
async<std::string> other_host_with_tpm(const cluster_nodes& nodes, const std::string& host,
                                       const proved_tpm& tpm) {
  CUSTOS_CO_TRY(const auto bound, co_await other_with_keys(nodes, "hosts", host, tpm.keys));
  if (!bound.empty())
    co_return "its TPM is still bound to host " + bound +
        ", so nothing was changed. Run `custos host replace-tpm` or `custos host forget` for that "
        "host first";
  CUSTOS_CO_TRY(const bool has_quarantines, co_await nodes.has_version(cluster_version_identities));
  if (!has_quarantines)
    co_return std::string();
  CUSTOS_CO_TRY(const auto shut_out,
                co_await other_with_keys(nodes, "quarantines", host, tpm.keys));
  co_return shut_out.empty()
      ? ""
      : "its TPM is in quarantine as " + shut_out + ", so nothing was changed";
}

/// Returns why the TPM is not free if another host had this name before, or if the agent uses
/// another name. Returns an empty text otherwise. With that host's TPM, the machine attests as that
/// host, so its own report shows no problem.
async<std::string> former_holder_with_tpm(const rooms& in, const call& c, const member& host,
                                          const std::string& reported_name) {
  const std::vector<std::string> name(1, host.id);
  CUSTOS_CO_TRY(const auto holder, co_await other_with_keys(c.nodes, "hosts", host.id, name));
  if (holder.empty() && (reported_name.empty() || reported_name == host.id))
    co_return std::string();
  CUSTOS_CO_TRY(const auto tpm, co_await tpm_of_member(in, c.run, host));
  co_return co_await other_host_with_tpm(c.nodes, host.id, tpm);
}

struct keys_for_new_tpm : planned_handover {
  bool knows_all_keys = true; ///< It is false if a restore may have hidden some.
};

/// Plans to move the host's keys from the TPM that it is bound to, to the one that it has now. It
/// does nothing if keys have no owners yet. It fails with the check "host-binding" if the new TPM
/// is bound to another host.
async<keys_for_new_tpm> move_keys_to_new_tpm(const rooms& in, const call& c, const member& host,
                                             const proved_tpm& tpm) {
  CUSTOS_CO_TRY(const bool has_owners, co_await supports_owners(c.nodes));
  CUSTOS_CO_TRY(const auto old_tpm, co_await bound_tpm(c.nodes, host.id));
  if (!has_owners || !old_tpm)
    co_return keys_for_new_tpm();
  CUSTOS_CO_TRY(const auto ek, crypto::from_hex(tpm.keys.front()));
  if (tpm_id(ek) != *old_tpm) { // A TPM that was only cleared has the same endorsement key.
    CUSTOS_CO_TRY(const auto other, co_await other_host_with_tpm(c.nodes, host.id, tpm));
    if (!other.empty()) {
      auto taken = make_error(errc::already_exists, other);
      taken.check = checks::host_binding;
      co_return taken;
    }
    key_giver from{*old_tpm};
    CUSTOS_CO_TRY(const bool knows_all_keys, co_await add_lost_generations(in, host.id, from));
    CUSTOS_CO_TRY(auto planned,
                  co_await plan_handover(c.nodes, from, tpm_id(ek), handover_kind::new_tpm));
    co_return keys_for_new_tpm{std::move(planned), knows_all_keys};
  }
  co_return keys_for_new_tpm();
}

bj::object replacement_answer(const std::string& host, bool replaced, bool attested,
                              const std::string& why, bool knows_all_keys = true) {
  protocol::tpm_replacement out{host, replaced, attested && why.empty()};
  if (!knows_all_keys)
    out.may_miss_keys = true;
  if (!why.empty())
    out.details = why;
  return protocol::encode(out);
}

/// Forgets the former TPM only if the nodes refuse the host for it: so this may be repeated, and
/// lifts no quarantine.
async<reply> replace_tpm(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto host, trusted_host(*in.known, c.at("host")));
  CUSTOS_CO_TRY(auto status, co_await attest_host(in, c, host));
  bool has_another = status.check == checks::host_binding;
  bool knows_all_keys = true;
  if (!has_another) {
    CUSTOS_CO_TRY(const auto other, co_await former_holder_with_tpm(in, c, host, status.host));
    if (!other.empty())
      co_return replacement_answer(host.id, false, false, other);
  }
  if (has_another || status.check == checks::host_not_admitted) {
    // The check above is the host's own report.
    CUSTOS_CO_TRY(const auto known, co_await read_host_objects(c.nodes, host.id));
    if (known.is_shut_out())
      co_return field_error(errc::forbidden, "host",
                            "the host is in quarantine: lift that first, or remove the host");
    CUSTOS_CO_TRY(const auto tpm, co_await tpm_of_member(in, c.run, host));
    const auto moved = co_await move_keys_to_new_tpm(in, c, host, tpm);
    if (!moved && moved.failure().check == checks::host_binding)
      co_return replacement_answer(host.id, false, false, moved.failure().message);
    CUSTOS_CO_CHECK(moved);
    if (known.had_other_tpm(tpm))
      CUSTOS_CO_CHECK(require_consent(c, "This binds " + host.id + " to another TPM than before."));
    knows_all_keys = moved->knows_all_keys;
    // An agent that runs under another name is refused as unknown, and not for its TPM.
    has_another = has_another || (!known.binding.empty() && !known.is_bound_to(tpm));
    c.note_change("ek_spki_sha256", json::value_of(known.binding, "ek_spki_sha256"),
                  bj::string(tpm.keys.front()));
    auto writes =
        known.binding.empty() ? plan_admission(known, tpm, false) : plan_new_tpm(known, tpm);
    writes.insert(writes.begin(), moved->writes.begin(), moved->writes.end());
    CUSTOS_CO_CHECK(co_await c.nodes.write_all(std::move(writes)));
    CUSTOS_CO_TRY(status, co_await attest_host(in, c, host));
  }
  co_return replacement_answer(host.id, has_another, status.state == "attested", status.error,
                               knows_all_keys);
}

/// What a host says of itself if it is in a trusted cluster and can be reached; else empty.
later<protocol::host_report> own_word(const rooms& in, const call& c, const std::string& id) {
  const auto host = trusted_host(*in.known, id);
  if (!host)
    co_return protocol::host_report();
  const auto said =
      co_await in.calls.all(c.run, std::vector<member>(1, *host), {"GET", "/host/v1/status"});
  co_return protocol::decode<protocol::host_report>(
      answered_object(said.front()).value_or(bj::object()));
}

result<std::string> new_id_of(std::string_view body) {
  CUSTOS_TRY(auto spec, json::parse_object(body, body_bytes_max));
  CUSTOS_TRY(auto id, spec.string("id", object_name_bytes_max));
  CUSTOS_CHECK(spec.finish());
  if (!is_host_name(id))
    return bad_object_name("/id");
  CUSTOS_CHECK(check_new_host_name(id, "/id"));
  return id;
}

/// The entry to be renamed, or the renamed one if that was done before.
result<member> entry_of(const inventory& known, const call& c, const std::string& to) {
  const auto members = known.members(c.at("cluster"));
  auto old = member_named(members, c.at("member"));
  auto other = trusted_host(known, to);
  if (!old && other && other->cluster == c.at("cluster"))
    return other;
  if (old && other && !is_same_host(*old, *other))
    return field_error(errc::already_exists, "/id",
                       "the cluster " + other->cluster + " has another host of that id");
  return old;
}

/// Its old entry ends last: until then all may be repeated. A host that came under its new id
/// before has an entry already.
result<void> rename_entry(inventory& known, const member& host, const std::string& to) {
  if (trusted_host(known, to))
    return known.remove_member(host.cluster, host.id);
  return known.rename_member(host.cluster, host.id, to);
}

bool shows_failed_attestation(const bj::object& explanation) {
  return explanation.contains("attestation_failed")
             ? json::is_true(explanation, "attestation_failed")
             : words_show_failed_attestation(json::text_of(explanation, "message"));
}

/// Adds `opens_its_keys`, which is yes only if every node has checked the host's keys, and names
/// the other nodes in `unchecked_on`. Any node may have refused a key.
void add_key_answer(bj::object& newest, const target_outcomes& said) {
  bj::array unchecked;
  for (const auto& o : said) {
    const auto answer = answered_object(o).value_or(bj::object());
    if (const auto* const refusal = answer.if_contains("refused_key"))
      newest["refused_key"] = *refusal;
    if (!answer.contains("is_locked_out"))
      unchecked.emplace_back(o.target);
  }
  const bool fails = !json::is_true(newest, "gets_keys") || newest.contains("refused_key") ||
                     json::is_true(newest, "is_locked_out");
  // The node that is away may be the only one that has seen the host.
  const bool is_unseen =
      number_of(newest, "at") == 0 && !unchecked.empty() && !json::is_true(newest, "quarantined");
  newest["opens_its_keys"] = fails && !is_unseen ? "no" : unchecked.empty() ? "yes" : "unknown";
  if (!unchecked.empty())
    newest["unchecked_on"] = std::move(unchecked);
}

/// Withdraws a yes if the provider fails on any node, or if a node does not report on it in time.
later<void> add_provider_health(cluster_nodes nodes, std::string provider, bj::object& answer) {
  constexpr std::chrono::seconds health_patience{2};
  nodes.wait_at_most(health_patience);
  http::call get("GET", provider_admin_path(provider, "status"));
  const auto said = co_await nodes.ask_all(std::move(get));
  for (const auto& o : said) {
    const auto health = json::text_of(answered_object(o).value_or(bj::object()), "health");
    if (health != "ok" && health != "warning") {
      answer["provider_health"] = health.empty() ? "unknown" : health;
      if (json::text_of(answer, "opens_its_keys") == "yes")
        answer["opens_its_keys"] = "unknown";
    }
    if (health == "error")
      break;
  }
}

/// Withdraws a yes if a member has not reported all its keys, which the register may lack.
void doubt_unreported_keys(const protocol::host_report& report, bj::object& answer) {
  const bool is_complete =
      !report.state.empty() && !report.unreadable_key_files &&
      (!report.held_keys || report.held_keys->size() < protocol::reported_volumes_max);
  if (is_complete || json::text_of(answer, "opens_its_keys") != "yes")
    return;
  answer["opens_its_keys"] = "unknown";
  answer["has_unreported_keys"] = true;
}

/// As the node says that judged the host last. A host that has no token knows best why: nodes do
/// not put on record what was refused before the host's key had proved whose it is.
async<reply> judge_access(const rooms& in, call& c, bool may_attest = true) {
  const auto path = provider_admin_path(c.at("provider"), "hosts/" + c.at("host") + "/explain");
  const auto status = co_await own_word(in, c, c.at("host"));
  const protocol::host_holding holding{
      c.at("host"), status.held_keys.value_or(std::vector<protocol::held_key>())};
  http::call post("POST", path, bj::serialize(protocol::encode(holding)));
  const auto said = co_await c.nodes.ask_all(std::move(post));
  bj::object newest;
  for (const auto& o : said)
    if (auto answer = answered_object(o))
      if (newest.empty() || is_later_answer(*answer, newest))
        newest = *std::move(answer);
  if (newest.empty())
    co_return c.ends_with(said);
  for (const auto* const member : {protocol::boot_order_member, protocol::log_order_member})
    newest.stable_erase(member);
  add_key_answer(newest, said);
  if (json::is_true(newest, "gets_keys"))
    co_await add_provider_health(c.nodes, c.at("provider"), newest);
  if (trusted_host(*in.known, c.at("host")))
    doubt_unreported_keys(status, newest);
  // A node loses its newest verdicts in a crash.
  if (may_attest && status.state == "attested" && shows_failed_attestation(newest)) {
    CUSTOS_CO_TRY(const auto host, trusted_host(*in.known, c.at("host")));
    if (const auto attested = co_await attest_host(in, c, host))
      co_return co_await judge_access(in, c, false);
  }
  if (status.error.empty() || status.state == "attested")
    co_return newest;
  newest["gets_keys"] = false;
  newest["opens_its_keys"] = "no";
  newest["check"] = status.check;
  newest["field"] = "";
  newest["attestation_failed"] = true;
  json::set_cause(newest, "cause", status.cause);
  newest["message"] = "the host is not attested: " + status.error;
  co_return newest;
}

} // namespace

async<reply> rename_member(const rooms& in, call& c, const std::string& to,
                           std::map<std::string, host_rules>* earlier) {
  CUSTOS_CO_TRY(const auto host, entry_of(*in.known, c, to));
  c.note_change("id", bj::string(c.at("member")), bj::string(to));
  c.run->change().operation = "custos:Hosts.rename";
  c.run->change().object = c.at("cluster") + "/" + c.at("member") + "/" + to;
  bool keeps_keys = false;
  for (const auto& cluster : in.authorities.ids()) {
    if (in.known->members(cluster).empty())
      continue;
    CUSTOS_CO_TRY(auto nodes, in.authorities.nodes_of(cluster));
    nodes.work_for(c.run);
    CUSTOS_CO_TRY(keeps_keys, co_await nodes.has_version(cluster_version_identities));
    const auto* const rules = earlier == nullptr ? nullptr : &(*earlier)[cluster];
    CUSTOS_CO_CHECK(co_await rename_host(std::move(nodes), c.at("member"), to, rules));
    co_await await_followers(in, in.known->members(cluster));
  }
  if (auto entered = host.id == to ? result<void>() : rename_entry(*in.known, host, to); !entered) {
    entered.failure().message += ". The servers already know the host as " + to +
                                 ", but the inventory does not. Repeat the command";
    co_return entered.failure();
  }
  CUSTOS_CO_TRY(const auto entry, trusted_host(*in.known, to));
  const std::vector<member> alone(1, entry);
  http::call put("PUT", "/host/v1/name", bj::serialize(bj::object{{"name", to}}));
  const auto stored = co_await in.calls.any(c.run, alone, std::move(put));
  const auto status = co_await own_word(in, c, to);
  const protocol::host_renaming renamed{to, status.host == to, stored.ok(), keeps_keys};
  if (!status.host.empty() && (renamed.knows_its_id || keeps_keys)) // Its token has the old name.
    static_cast<void>(co_await in.calls.any(c.run, alone, {"POST", "/host/v1/attest"}));
  co_return protocol::encode(renamed);
}

void add_host_life_operations(operations& to, const rooms& in) {
  to.change({"POST", judged_host + "/replace-tpm", "custos:Hosts.replaceTpm",
             p::manage_trusted_hosts,
             "Makes a host attest, and binds it to its new TPM if it is refused because the TPM "
             "has changed",
             200, false},
            [&in](call& c) { return replace_tpm(in, c); });
  to.change(
      {"POST", "/custos/v1/clusters/{cluster}/members/{member}/rename", "custos:Hosts.rename",
       p::manage_inventory,
       "Renames a host to `id`; it keeps its services, groups, TPM and accepted boots", 200, false},
      [&in](call& c) -> result<std::string> {
        CUSTOS_CHECK(in.known->cluster(c.at("cluster"), cluster_type::trusted));
        return new_id_of(c.request.body);
      },
      [&in](call& c, const std::string& id) { return rename_member(in, c, id); });
  to.read({"GET",
           "/custos/v1/trust-authority-clusters/{cluster}/kms/providers/{provider}/hosts/{host}",
           "", p::read_kms_trust,
           "Whether a host can get keys from a provider, with the reason if it cannot"},
          [&in](call& c) { return judge_access(in, c); });
}

} // namespace custos::coordinator
