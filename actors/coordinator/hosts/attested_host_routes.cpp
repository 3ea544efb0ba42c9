// What the nodes of a trust authority cluster know of the hosts that attest to them: each node
// knows those that came to it, the coordinator puts them together.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/changes/journal.hpp"
#include "actors/coordinator/changes/repetition.hpp"
#include "actors/coordinator/hosts/approval_routes.hpp"
#include "actors/coordinator/hosts/host_changes.hpp"
#include "actors/coordinator/hosts/judged_hosts.hpp"
#include "actors/coordinator/inventory/audit_details.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "messages/clock.hpp"
#include "messages/config_commands.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/boot_order.hpp"
#include "messages/protocol/earlier/change_sentence.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;
using json::number_of;
using json::take_objects;
using protocol::member_in;
using protocol::name_of;

namespace {

constexpr std::size_t binding_body_bytes_max = 1U << 16U;
constexpr const char* hosts_per_page = "100";
constexpr const char* host_name_characters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
const std::string attestation_path = "/custos/v1/trust-authority-clusters/{cluster}/attestation";

bool is_accepted(const std::optional<protocol::reappraisal>& verdict) {
  return verdict && verdict->accepted.value_or(false);
}

/// Simulations of all nodes as one: of each host the newest evidence counts.
bj::object merged_simulation(const target_outcomes& outcomes) {
  using protocol::simulation;
  newest_hosts newest;
  simulation out;
  for (const auto& o : outcomes) {
    auto answer = answered_object(o);
    if (!answer)
      continue;
    out.without_evidence = std::max(out.without_evidence,
                                    member_in<&simulation::without_evidence>(*answer).value_or(0));
    for (auto& host : take_objects(*answer, name_of<&simulation::hosts>)) {
      const auto at = member_in<&protocol::simulated_host::at>(host).value_or(0);
      newest.add(o.target, std::move(host), at);
    }
  }
  for (const auto& [name, seen] : newest.all()) {
    const auto host = protocol::decode<protocol::simulated_host>(seen.second);
    out.would_fail += is_accepted(host.before) && !is_accepted(host.after) ? 1 : 0;
    out.hosts.push_back(protocol::without_boot_order(seen.second));
  }
  out.details = silent_nodes(outcomes);
  return protocol::encode(out);
}

/// The document of a binding to an endorsement key alone: any attestation key of its TPM will do.
result<std::string> binding_of(std::string_view body) {
  CUSTOS_TRY(auto spec, json::parse_object(body, binding_body_bytes_max));
  CUSTOS_TRY(const auto ek, spec.hex("ek_spki_sha256", sizeof(crypto::sha256_digest)));
  CUSTOS_CHECK(spec.finish());
  if (ek.size() != sizeof(crypto::sha256_digest))
    return field_error(errc::invalid_argument, "/ek_spki_sha256",
                       "expected the SHA-256 of the key's SubjectPublicKeyInfo, 64 hex digits");
  host_binding binding;
  binding.ek_spki_sha256 = ek;
  return bj::serialize(cluster::encode_object(binding));
}

/// The end of creating a binding.
result<reply> binding_outcome(const std::string& host, const result<void>& created) {
  if (created ||
      created.failure().code == errc::already_exists) // to another key it would be refused
    return reply(bj::object{{"host", host}, {"outcome", created ? "bound" : "unchanged"}});
  auto why = created.failure();
  if (why.field == "/ek_spki_sha256") {
    // Not for want of a privilege: host and key belong together once, in both directions.
    why.code = errc::already_exists;
    why.check = "host-binding";
  }
  return why;
}

struct host_page_query {
  std::string limit = hosts_per_page;
  std::string after;
};

result<host_page_query> host_page_of(const call& c) {
  host_page_query out;
  for (const auto& [name, into] : {std::pair{"after", &out.after}, std::pair{"limit", &out.limit}})
    if (const auto given = c.request.query.find(name); given != c.request.query.end()) {
      if (given->second.find_first_not_of(host_name_characters) != std::string::npos)
        return field_error(errc::invalid_argument, name, "expected a host id, or a number");
      *into = given->second;
    }
  return out;
}

bool is_large_fleet(const rooms& in, std::int64_t hosts_at_a_node) {
  return std::cmp_greater(hosts_at_a_node, awaited_hosts_max) ||
         std::ranges::any_of(in.known->clusters(), [&in](const cluster_info& cluster) {
           return in.known->members(cluster.id).size() > awaited_hosts_max;
         });
}

/// The answer of the node that judged the host last; `what` is the end of its path.
async<reply> newest_of(call& c, std::string what) {
  const auto said =
      co_await c.nodes.ask_all({"GET", "/attestation/v1/hosts/" + c.at("host") + what});
  newest_hosts newest;
  for (const auto& o : said)
    if (auto answer = answered_object(o)) {
      const auto at = std::max(judged_at(*answer), number_of(*answer, "at"));
      newest.add(o.target, *std::move(answer), at);
    }
  if (newest.all().empty())
    co_return nobody_knows(said);
  auto host = newest.completed(newest.all().begin()->first);
  protocol::add_missing_change_facts(host);
  co_return protocol::without_boot_order(std::move(host));
}

async<reply> forget_tpm(const rooms& in, call& c) {
  const auto host = c.at("host");
  CUSTOS_CO_TRY(const auto known, co_await read_host_objects(c.nodes, host));
  cluster::editable<host_binding> forgotten(known.binding);
  if (known.has_identities)
    forgotten->quarantined = false;
  const bool is_member = trusted_host(*in.known, host).ok();
  const bool has_left = !is_member && (known.bound().removed || known.quarantined().removed);
  protocol::config_writes writes{{object_kind::host, host}, {object_kind::host_boots, host}};
  if (has_left) {
    CUSTOS_CO_TRY(const auto rules, co_await read_host_rules(c.nodes));
    writes = plan_retirement(known, rules);
  }
  CUSTOS_CO_TRY(const auto effect, co_await effect_of_writes(c.nodes, writes));
  CUSTOS_CO_CHECK(settle_consent(c.run, effect));
  c.note_changes(forgotten_binding(forgotten.document()));
  if (has_left)
    CUSTOS_CO_CHECK(co_await c.nodes.write_all(writes));
  if (const auto kept = has_left ? bj::object() : known.binding; has_left || !kept.empty())
    CUSTOS_CO_CHECK(co_await keep_forgotten_binding(c.nodes, host, kept));
  CUSTOS_CO_TRY(auto answers, co_await forget_host(c.nodes, host));
  const bool is_known =
      has_left || is_member || !known.forgotten.empty() || repeats_recent_change(c);
  for (auto& one : answers)
    one.ok = one.ok || (is_known && one.status == http_status_of(errc::not_found));
  std::vector<std::string> warnings;
  if (has_left || std::ranges::any_of(answers, &target_outcome::ok)) {
    // The binding is deleted for the whole cluster. Each node only has its own verdict besides.
    for (const auto& one : answers)
      if (!one.ok)
        warnings.push_back("the node " + one.target +
                           " has not confirmed this, and may still list " + host +
                           ". If it does, run this command again when the node is back");
    std::erase_if(answers, [](const target_outcome& one) { return !one.ok; });
  }
  CUSTOS_CO_CHECK(c.ends_with(std::move(answers)));
  if (!known.quarantine.empty() && !known.quarantined().until_admission)
    warnings.push_back(std::string(known.quarantined().keys.empty() ? "its name" : "its TPM") +
                       " stays in quarantine until you run `custos host quarantine " +
                       (has_left ? retired_name(known) : host) + " off`");
  else if (known.is_shut_out() && !known.has_identities)
    warnings.emplace_back("this has ended its quarantine, because not all nodes are upgraded");
  co_return c.reports(warnings);
}

struct quarantine_request {
  bool on = false;
  std::optional<std::string> reason;
};

/// Leaves a warning for the undo of the host's first quarantine. A second one changes no object, so
/// that undo ends both.
async<> note_repeated_quarantine(const rooms& in, const call& c, const quarantine_request& wanted) {
  auto journal = change_journal::of(in);
  if (!journal || (c.run && c.runs_again()))
    co_return result<void>();
  CUSTOS_CO_TRY(const auto stored, co_await c.nodes.read_if_there("quarantines", c.at("host")));
  if (const auto first = cluster::decode_object<host_quarantine>(stored);
      c.run->change().number == 0 && first.by == c.principal &&
      first.reason == wanted.reason.value_or(""))
    co_return result<void>(); // The same command was repeated.
  const auto reason = wanted.reason ? " (" + text::printable(*wanted.reason) + ")" : "";
  co_return journal->caution_quarantines(c.at("cluster"), c.at("host"),
                                         c.principal + " quarantined " + c.at("host") +
                                             " again at " + timestamp(in.now()) + reason +
                                             ". The undo ends that quarantine too.",
                                         in.now());
}

result<quarantine_request> quarantined_of(std::string_view body) {
  constexpr std::size_t reason_bytes_max = 256;
  CUSTOS_TRY(auto o, json::parse_object(body, binding_body_bytes_max));
  quarantine_request out;
  CUSTOS_TRY(out.on, o.boolean("quarantined"));
  CUSTOS_TRY(out.reason, o.optional_string("reason", reason_bytes_max));
  CUSTOS_CHECK(o.finish());
  return out;
}

} // namespace

void add_attested_host_operations(operations& to, const rooms& in) {
  const auto hosts = attestation_path + "/hosts";
  to.read({"GET", hosts, "", p::read_trusted_hosts, "The latest verdict on each host, in pages"},
          host_page_of, [&in](call& c, const host_page_query& page) -> async<reply> {
            CUSTOS_CO_TRY(const auto seen, co_await judged_hosts(c.nodes, page.limit, page.after));
            auto out = protocol::encode(seen);
            // This directs the command line to /custos/v1/hosts.
            if (page.after.empty() && is_large_fleet(in, seen.known))
              out["is_large_fleet"] = true;
            co_return out;
          });
  to.read({"GET", hosts + "/{host}", "", p::read_trusted_hosts, "The last verdict on a host"},
          [](call& c) { return newest_of(c, ""); });
  to.read({"GET", hosts + "/{host}/explain", "", p::read_trusted_hosts,
           "The host's last boot, compared with every image"},
          [](call& c) { return newest_of(c, "/explain"); });
  to.act({"POST", attestation_path + "/simulate", "", p::configure_host_metadata,
          "Appraises the latest evidence of all hosts as if the given changes had been made"},
         [](call& c) -> async<reply> {
           CUSTOS_CO_TRY(
               const auto said,
               co_await ask_knowing(c.nodes, {"POST", "/attestation/v1/simulate", c.request.body}));
           co_return merged_simulation(said);
         });
  to.change({"DELETE", hosts + "/{host}", "custos:Hosts.forget", p::manage_trusted_hosts,
             "Forgets a host on every node, so that it can be bound again"},
            [&in](call& c) { return forget_tpm(in, c); });
  add_approval_operations(to, in, hosts + "/{host}");
  to.change({"PUT", hosts + "/{host}/binding", "custos:Hosts.bind", p::manage_trusted_hosts,
             "Binds the host to the TPM whose endorsement key has the digest `ek_spki_sha256`"},
            binding_of, [&in](call& c, const std::string& binding) -> async<reply> {
              // Never over what is there, which may say more: an attestation key, or quarantine.
              const auto host = c.at("host");
              if (!trusted_host(*in.known, host))
                CUSTOS_CO_CHECK(check_new_host_name(host, "host"));
              co_return binding_outcome(host, co_await c.nodes.create("hosts", host, binding));
            });
  to.change(
      {"PUT", hosts + "/{host}/quarantine", "custos:Hosts.quarantine",
       or_operator(p::manage_trusted_hosts),
       "Starts or ends a quarantine, as `quarantined` specifies; a quarantined host gets no tokens "
       "or keys"},
      quarantined_of, [&in](call& c, const quarantine_request& wanted) -> async<reply> {
        const protocol::host_decision decision{c.principal, in.now(), wanted.reason.value_or("")};
        CUSTOS_CO_TRY(const auto done,
                      co_await in.authorities.quarantine(c.run, c.at("cluster"), c.at("host"),
                                                         wanted.on, decision));
        std::vector<audit::member_change> changes{{"quarantined", done.was_on, wanted.on}};
        if (wanted.reason)
          changes.push_back({"reason", nullptr, bj::string(*wanted.reason)});
        c.note_changes(std::move(changes));
        if (done.was_on && wanted.on)
          if (const auto noted = co_await note_repeated_quarantine(in, c, wanted); !noted)
            add_warning(c.nodes, "an undo of the earlier quarantine will not warn of this one: " +
                                     noted.failure().message);
        if (done.was_on && !wanted.on) {
          // The quarantine has ended even if the host is off. It then attests when it starts.
          bj::object outcome;
          co_await attest_now(in, c, outcome);
        }
        co_return c.reports(done.warnings);
      });
}

} // namespace custos::coordinator
