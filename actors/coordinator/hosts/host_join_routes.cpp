// Routes for hosts that join a trusted cluster with a token (docs/decisions/0025).

#include "actors/audit/strangers.hpp"
#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/hosts/admission.hpp"
#include "actors/coordinator/hosts/host_tokens.hpp"
#include "actors/coordinator/hosts/join_checks.hpp"
#include "actors/coordinator/hosts/tpm_challenge.hpp"
#include "actors/coordinator/impact/followers.hpp"
#include "actors/coordinator/inventory/audit_details.hpp"
#include "actors/coordinator/inventory/member_documents.hpp"
#include "actors/coordinator/people/token_creators.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/config_commands.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/host_join.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

const std::string hosts = "/custos/v1/hosts";
constexpr std::size_t join_body_bytes_max = 8192;

struct join_request {
  crypto::secret_bytes secret;
  member host;     ///< without its cluster
  bytes tpm_proof; ///< This is empty unless the host has answered a challenge.
};

result<bytes> read_base64url(json::object& o, std::string_view name) {
  CUSTOS_TRY(const auto text, o.string(name, join_body_bytes_max));
  auto decoded = crypto::from_base64url(text);
  if (!decoded)
    return field_error(errc::malformed, "/" + std::string(name), "this is not base64url");
  return decoded;
}

/// The certificate is the one of the connection: TLS has shown that the host has its key.
result<join_request> read_join(const http::request& r) {
  if (!r.peer)
    return field_error(errc::unauthenticated, "client certificate",
                       "expected the host's own certificate");
  CUSTOS_TRY(auto o, json::parse_secret_object(r.body, join_body_bytes_max));
  join_request out;
  CUSTOS_TRY(const auto text, o.secret_string("secret", 64));
  auto secret = crypto::secret_from_base64url(text);
  if (!secret)
    return field_error(errc::malformed, "/secret", "expected the secret of a join token");
  out.secret = *std::move(secret);
  CUSTOS_TRY(out.host.id, o.string("host", object_name_bytes_max));
  CUSTOS_TRY(out.host.url, o.string("url", url_bytes_max));
  if (o.has("tpm_proof")) {
    CUSTOS_TRY(out.tpm_proof, read_base64url(o, "tpm_proof"));
  }
  CUSTOS_CHECK(o.finish());
  if (!is_host_name(out.host.id))
    return bad_object_name("/host");
  CUSTOS_CHECK(check_member_url(out.host.url, "/url"));
  out.host.certificate = r.peer.pem();
  return out;
}

result<bj::object> challenge_tpm(const rooms& in, const call& c) {
  if (!c.request.peer)
    return field_error(errc::unauthenticated, "client certificate",
                       "expected the host's own certificate");
  CUSTOS_TRY(auto o, json::parse_object(c.request.body, join_body_bytes_max));
  CUSTOS_TRY(const auto ek_public, read_base64url(o, "ek_public"));
  CUSTOS_TRY(const auto ak_name, read_base64url(o, "ak_name"));
  CUSTOS_CHECK(o.finish());
  CUSTOS_TRY(const auto challenge,
             make_tpm_challenge(in.joining->challenge_key.reveal_secret(),
                                {c.at("host"), c.request.peer.fingerprint()}, ek_public, ak_name));
  return bj::object{{"credential_blob", crypto::base64url(challenge.id_object)},
                    {"encrypted_secret", crypto::base64url(challenge.encrypted_secret)}};
}

/// Agents of earlier releases send one proof without its key, and only for a name that is bound.
result<proved_tpm> proved_in_join(const rooms& in, const call& c, const join_request& asked,
                                  const std::vector<authority_facts>& authorities) {
  const auto key = in.joining->challenge_key.reveal_secret();
  const claimant who{asked.host.id, c.request.peer.fingerprint()};
  if (const auto shown = json::parsed_object(c.request.header_value(protocol::tpm_proofs_header)))
    return check_tpm_proofs(key, who, protocol::decode<protocol::shown_tpm>(*shown));
  proved_tpm out;
  for (const auto& one : authorities) {
    const auto ek = one.objects.bound().ek_spki_sha256;
    if (is_tpm_proof(key, who, ek, asked.tpm_proof))
      out.keys.push_back(crypto::hex(ek));
  }
  return out;
}

async<authority_facts> read_authority(const cluster_nodes& nodes, const join_facts& facts) {
  authority_facts out;
  CUSTOS_CO_TRY(out.objects, co_await read_host_objects(nodes, facts.host.id));
  if (!facts.limits.grants_no_access && !facts.limits.binds_no_tpm)
    co_return out;
  CUSTOS_CO_TRY(const auto settings, co_await nodes.read_if_there("settings", "settings"));
  out.is_closed = !has_open_enrolment(settings);
  if (out.is_closed) { // With open enrolment, the machine could take the name without a token.
    CUSTOS_CO_TRY(out.rules, co_await read_host_rules(nodes));
  }
  co_return out;
}

/// Adds each trust authority to `facts`, and returns their nodes in the same order. One that does
/// not answer is skipped if another does, unless the join would affect an existing name.
async<std::vector<cluster_nodes>> read_authorities(const rooms& in, join_facts& facts) {
  std::vector<cluster_nodes> out;
  std::optional<error> failed;
  for (const auto& cluster : in.authorities.ids()) {
    const auto nodes = in.authorities.nodes_of(cluster);
    if (!nodes)
      continue; // It has no nodes yet.
    auto found = co_await read_authority(*nodes, facts);
    if (found) {
      facts.authorities.push_back(*std::move(found));
      out.push_back(*nodes);
    } else {
      failed = found.failure();
    }
  }
  if (!failed ||
      !(out.empty() || facts.entry || facts.enters_group || facts.limits.grants_no_access))
    co_return out;
  failed->message.insert(0, "the nodes cannot be asked, so join again later: ");
  co_return *failed;
}

async<> vouch_for_tpm(const rooms& in, const cluster_nodes& nodes, const std::string& host,
                      const proved_tpm& tpm) {
  const auto& key = tpm.keys.front();
  endorsement_key vouched;
  CUSTOS_CO_TRY(vouched.spki_sha256, crypto::from_hex(key));
  const auto document = bj::serialize(cluster::encode_object(vouched));
  const auto listed = co_await nodes.create("endorsement-keys", vouched_key_name(key), document);
  if (!listed)
    co_return listed.failure().code == errc::already_exists ? result<void>() : listed;
  in.audit({"coordinator", "", "custos:Hosts.vouch", host, "ok",
            "a join token vouches for the endorsement key " + key});
  co_await await_followers(in, nodes.all());
  co_return listed;
}

async<> bind_joining_host(const rooms& in, const cluster_nodes& nodes, const host_objects& known,
                          const join_facts& facts) {
  const auto admitted = co_await admit_tpm(nodes, known, facts.tpm, !facts.entry);
  if (!admitted && admitted.failure().field == "/ek_spki_sha256")
    co_return clone_refusal("this machine is a clone or has joined before, because " +
                            admitted.failure().message);
  if (admitted && facts.limits.vouches_for_tpm)
    CUSTOS_CO_CHECK(co_await vouch_for_tpm(in, nodes, known.host, facts.tpm));
  if (admitted && known.binding.empty()) {
    in.audit({"coordinator", "", "custos:Hosts.admit", known.host, "ok", ""});
    co_await await_followers(in, nodes.all());
  }
  co_return admitted;
}

/// Adds the host to the inventory, or updates its entry.
result<void> enter(const rooms& in, call& c, const join_facts& facts) {
  const auto& host = facts.host;
  if (facts.entry && facts.entry->certificate != host.certificate && !facts.tpm.keys.empty())
    CUSTOS_CHECK(in.known->keep_last_tpm(*facts.entry, facts.tpm.keys.front()));
  if (host.url != protocol::outbound_url && !facts.tpm.keys.empty())
    CUSTOS_CHECK(in.known->keep_last_tpm(host, facts.tpm.keys.front()));
  CUSTOS_CHECK(facts.entry ? in.known->change_member(host) : in.known->add_member(host));
  auto changes = member_difference(facts.entry ? &*facts.entry : nullptr, &host);
  if (!facts.entry)
    changes.push_back({"cluster", nullptr, bj::string(host.cluster)});
  c.note_changes(std::move(changes));
  return {};
}

async<> add_to_group(std::vector<cluster_nodes> authorities, std::string host, std::string group) {
  bool marks_joins = false;
  const auto add = [&](cluster::editable<host_group>& edited) {
    auto& hosts = edited->hosts;
    if (std::ranges::find(hosts, host) == hosts.end())
      hosts.push_back(host);
    if (!marks_joins)
      return;
    std::erase_if(edited->joined, [&](const std::string& other) {
      return other == host || std::ranges::find(hosts, other) == hosts.end();
    });
    edited->joined.insert(edited->joined.begin(), host);
  };
  for (const auto& nodes : authorities) {
    CUSTOS_CO_TRY(marks_joins, co_await nodes.has_version(cluster_version_identities));
    CUSTOS_CO_CHECK(co_await edit_stored<host_group>(nodes, group, add));
  }
  co_return result<void>();
}

struct token_use {
  crypto::sha256_digest id{};
  host_tokens::redeemed token;
};

/// A use belongs to one certificate and one name. A member may repeat it, but a host that has been
/// removed since then needs another use.
result<token_use> use_token(const rooms& in, const join_request& asked, const result<member>& entry,
                            const crypto::sha256_digest& certificate) {
  const auto& host = asked.host;
  const bool is_member = entry && entry->certificate == host.certificate;
  token_use out{crypto::sha256(as_bytes(host.certificate + host.id)), {}};
  // Earlier releases recorded a use under the certificate's fingerprint.
  if (is_member && in.joining->tokens->has_use(asked.secret.reveal_secret(), certificate))
    out.id = certificate;
  for (;; out.id = crypto::sha256(out.id)) {
    CUSTOS_TRY(out.token,
               in.joining->tokens->redeem(asked.secret.reveal_secret(), out.id, in.now()));
    if (is_member || !out.token.is_completed)
      return out;
  }
}

/// Stores the uses of tokens. The calls that are waiting for the actor record theirs first, so that
/// hosts which join at the same time share one write.
async<> save_token_uses(const rooms& in) {
  co_await after_waiting_calls(in);
  co_return in.joining->tokens->save_uses();
}

/// Checks a join and makes all its changes. Sets `is_spent` once one of them may have been made.
async<> admit_joining_host(const rooms& in, call& c, const join_request& asked,
                           const host_tokens::redeemed& token, bool& is_spent) {
  CUSTOS_CO_CHECK(co_await save_token_uses(in));
  join_facts facts;
  facts.host = asked.host;
  if (auto entry = trusted_host(*in.known, asked.host.id))
    facts.entry = *std::move(entry);
  facts.other_with_key = in.known->other_with_certificate(asked.host);
  CUSTOS_CO_TRY(facts.limits, current_limits(in.access, token));
  // A repeated join grants nothing, because an administrator may have taken it away since.
  facts.enters_group = !token.is_completed && !token.host_group.empty();
  std::vector<cluster_nodes> with_group;
  if (facts.enters_group) {
    CUSTOS_CO_TRY(with_group, co_await authorities_with_group(in, token.host_group));
  }
  CUSTOS_CO_TRY(const auto authorities, co_await read_authorities(in, facts));
  CUSTOS_CO_TRY(facts.tpm, proved_in_join(in, c, asked, facts.authorities));
  facts.has_tried_proof = !facts.tpm.keys.empty() || !asked.tpm_proof.empty();
  CUSTOS_CO_CHECK(check_join(facts));
  const bool binds = !token.is_completed && !facts.limits.binds_no_tpm;
  for (std::size_t i = 0; binds && !facts.tpm.keys.empty() && i < authorities.size(); ++i) {
    const auto bound =
        co_await bind_joining_host(in, authorities[i], facts.authorities[i].objects, facts);
    is_spent = is_spent || bound || bound.failure().check != protocol::host_clone_check;
    CUSTOS_CO_CHECK(bound);
  }
  CUSTOS_CO_CHECK(enter(in, c, facts));
  is_spent = true;
  c.about.actor = "host:" + asked.host.id;
  if (binds && facts.tpm.keys.empty())
    in.joining->tokens->await_tpm(asked.host.id, in.now());
  auto added = co_await add_to_group(with_group, asked.host.id, token.host_group);
  if (!added)
    added.failure().message.insert(0, "the host cannot be added to the group " + token.host_group +
                                          ", so join again later: ");
  else if (facts.enters_group)
    c.note_change("host_group", nullptr, bj::string(token.host_group));
  co_return added;
}

async<reply> join(const rooms& in, call& c) {
  CUSTOS_CO_TRY(auto asked, read_join(c.request));
  c.about.object = asked.host.id;
  const auto& with = *in.joining;
  const auto secret = asked.secret.reveal_secret();
  const auto entry = trusted_host(*in.known, asked.host.id);
  CUSTOS_CO_TRY(const auto use, use_token(in, asked, entry, c.request.peer.fingerprint()));
  asked.host.cluster = use.token.cluster;
  c.note_change("token", nullptr, bj::string(token_id(secret)));
  bool is_spent = !use.token.first;
  const auto admitted = co_await admit_joining_host(in, c, asked, use.token, is_spent);
  if (!admitted && !is_spent)
    CUSTOS_CO_CHECK(with.tokens->give_back(secret, use.id));
  CUSTOS_CO_CHECK(admitted);
  with.tokens->complete(secret, use.id);
  CUSTOS_CO_CHECK(co_await save_token_uses(in));
  bj::object out;
  out["cluster"] = use.token.cluster;
  out["management_ca"] = with.management_ca;
  out["manager"] = with.manager;
  co_return out;
}

/// The host that shows the certificate it joined with.
result<member> joined_host(const rooms& in, const call& c) {
  if (c.request.peer)
    for (const auto& cluster : in.known->clusters())
      if (auto m = in.known->find_member(cluster.id, c.at("host"));
          m && cluster.type == cluster_type::trusted && m->certificate == c.request.peer.pem())
        return *std::move(m);
  return field_error(errc::unauthenticated, "client certificate",
                     "expected the certificate that the host joined with");
}

} // namespace

void add_host_join_operations(operations& to, const rooms& in) {
  // No tasks: these answers hold a secret, or their callers are unknown until they are judged.
  to.act({"POST", hosts, "custos:Hosts.join", judges_callers,
          "Adds a host, which authenticates with its join token", 201},
         [&in](call& c) { return join(in, c); });
  to.act({"POST", hosts + "/{host}/tpm-challenge", "custos:Hosts.challengeTpm", judges_callers,
          "Returns a challenge with which a joining host proves its TPM; changes nothing", 201},
         [&in](call& c) -> async<reply> {
           CUSTOS_CO_TRY(const auto challenge, challenge_tpm(in, c));
           co_return challenge;
         });
  to.act(
      {"POST", hosts + "/{host}/configuration", "custos:Hosts.configure", judges_callers,
       "Configures the calling host, which authenticates with its certificate", 201},
      [&in](call& c) { return joined_host(in, c); },
      [&in](call& c, const member& host) -> async<reply> {
        c.about.actor = "host:" + host.id;
        if (in.joining->tokens->take_awaited_tpm(host.id, in.now()))
          co_await admit_new_members(in, std::vector<member>(1, host), admission_by::token);
        CUSTOS_CO_TRY(auto said, co_await in.trusted.remediate(nullptr, host.cluster,
                                                               std::vector<member>(1, host)));
        CUSTOS_CO_CHECK(c.ends_with(std::move(said)));
        co_return bj::object();
      });
}

} // namespace custos::coordinator
