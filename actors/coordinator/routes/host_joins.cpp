// Routes for hosts that join a trusted cluster with a token (docs/decisions/0025).

#include "actors/audit/strangers.hpp"
#include "actors/coordinator/documents/audit_details.hpp"
#include "actors/coordinator/documents/documents.hpp"
#include "actors/coordinator/documents/member_documents.hpp"
#include "actors/coordinator/members/admission.hpp"
#include "actors/coordinator/members/host_tokens.hpp"
#include "actors/coordinator/members/tpm_challenge.hpp"
#include "actors/coordinator/routes/shared.hpp"
#include "actors/protocol/host_join.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/config_commands.hpp"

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

error name_is_taken(const std::string& message) {
  return field_error(errc::already_exists, "/host", message);
}

/// Returns the endorsement keys to which the trust authorities bind a name, as SHA-256 digests.
async<std::vector<bytes>> bound_endorsement_keys(const rooms& in, std::string host) {
  std::vector<bytes> out;
  for (const auto& cluster : in.authorities.ids()) {
    if (in.known->members(cluster).empty())
      continue;
    CUSTOS_CO_TRY(const auto nodes, in.authorities.nodes_of(cluster));
    CUSTOS_CO_TRY(const auto binding, co_await nodes.read_if_there("hosts", host));
    if (binding.empty())
      continue;
    CUSTOS_CO_TRY(auto ek, crypto::from_hex(json::text_of(binding, "ek_spki_sha256")));
    out.push_back(std::move(ek));
  }
  co_return out;
}

/// Fails unless the host proves the TPM to which its name is bound. A name that is not bound needs
/// no proof, but then the host cannot replace another one's entry.
async<> check_tpm(const rooms& in, const call& c, const join_request& asked, bool replaces) {
  const auto& host = asked.host;
  const auto taken = replaces ? "the cluster " + host.cluster + " already has a host with that id"
                              : host.id + " is known";
  const auto* const advice =
      ". Choose another name, or run `custos host remove` and `forget` first";
  const auto bound = co_await bound_endorsement_keys(in, host.id);
  co_await return_to_disk(in.disk);
  CUSTOS_CO_CHECK(bound);
  if (bound->empty() && replaces)
    co_return name_is_taken(taken + ", which is not bound to any TPM yet" + advice);
  const claimant who{host.id, c.request.peer.fingerprint()};
  const auto is_proved = [&](const bytes& ek) {
    return is_tpm_proof(in.joining->challenge_key.reveal_secret(), who, ek, asked.tpm_proof);
  };
  if (std::ranges::all_of(*bound, is_proved))
    co_return result<void>();
  auto refusal = name_is_taken(
      asked.tpm_proof.empty() ? taken + ". Upgrade the agent, so that it can prove its TPM"
                              : taken + ", and it is not bound to this machine's TPM" + advice);
  refusal.check = protocol::host_identity_check;
  co_return refusal;
}

/// Adds the host to the inventory, or updates its entry if it has the same certificate or TPM. A
/// host has one id in all trusted clusters.
async<> enter(const rooms& in, call& c, const join_request& asked, const result<member>& entry,
              const std::string& group) {
  const auto& host = asked.host;
  if (entry && entry->cluster != host.cluster)
    co_return name_is_taken("the cluster " + entry->cluster + " already has a host with that id");
  // A group goes by names, so it would admit the TPM that the name is bound to.
  const bool replaces = entry && entry->certificate != host.certificate;
  if (replaces || !group.empty())
    CUSTOS_CO_CHECK(co_await check_tpm(in, c, asked, replaces));
  CUSTOS_CO_CHECK(entry ? in.known->change_member(host) : in.known->add_member(host));
  auto changes = member_difference(entry ? &*entry : nullptr, &host);
  if (!entry)
    changes.push_back({"cluster", nullptr, bj::string(host.cluster)});
  audit::append_changes(c.about.detail, std::move(changes));
  co_return result<void>();
}

async<> add_to_group(std::vector<cluster_nodes> authorities, std::string host, std::string group) {
  const std::function<result<void>(bj::object&)> add = [&host](bj::object& document) {
    auto hosts = json::array_of(document, "hosts");
    if (std::ranges::find(hosts, bj::value(host)) == hosts.end())
      hosts.emplace_back(host);
    document["hosts"] = std::move(hosts);
    return result<void>();
  };
  for (const auto& nodes : authorities)
    CUSTOS_CO_CHECK(co_await nodes.edit("host-groups", group, add));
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

async<reply> join(const rooms& in, call& c) {
  CUSTOS_CO_TRY(auto asked, read_join(c.request));
  c.about.object = asked.host.id;
  const auto& with = *in.joining;
  const auto secret = asked.secret.reveal_secret();
  const auto entry = trusted_host(*in.known, asked.host.id);
  CUSTOS_CO_TRY(const auto use, use_token(in, asked, entry, c.request.peer.fingerprint()));
  asked.host.cluster = use.token.cluster;
  // An administrator may have taken the host out of the group since it first joined.
  const auto group = use.token.is_completed ? std::string() : use.token.host_group;
  result<std::vector<cluster_nodes>> authorities = std::vector<cluster_nodes>();
  if (!group.empty()) {
    authorities = co_await authorities_with_group(in, group);
    co_await return_to_disk(in.disk);
  }
  result<void> entered;
  if (authorities)
    entered = co_await enter(in, c, asked, entry, group);
  else
    entered = authorities.failure();
  if (!entered) {
    if (use.token.first)
      CUSTOS_CO_CHECK(with.tokens->give_back(secret, use.id));
    co_return entered.failure();
  }
  c.about.actor = "host:" + asked.host.id;
  if (!group.empty()) {
    auto added = co_await add_to_group(*authorities, asked.host.id, group);
    co_await return_to_disk(in.disk);
    if (!added)
      added.failure().message = "the host cannot be added to the group " + group +
                                ", so join again later: " + added.failure().message;
    CUSTOS_CO_CHECK(added);
    audit::append_change(c.about.detail, "host_group", nullptr, bj::string(group));
  }
  CUSTOS_CO_CHECK(with.tokens->complete(secret, use.id));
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
          "A host joins; judged by the secret of its token", 201},
         [&in](call& c) { return join(in, c); });
  to.act({"POST", hosts + "/{host}/tpm-challenge", "custos:Hosts.challengeTpm", judges_callers,
          "Returns a challenge with which a reinstalled host proves its TPM; changes nothing", 201},
         [&in](call& c) -> async<reply> {
           CUSTOS_CO_TRY(const auto challenge, challenge_tpm(in, c));
           co_return challenge;
         });
  to.act(
      {"POST", hosts + "/{host}/configuration", "custos:Hosts.configure", judges_callers,
       "Configures the host that asks; judged by its certificate", 201},
      [&in](call& c) { return joined_host(in, c); },
      [&in](call& c, const member& host) -> async<reply> {
        c.about.actor = "host:" + host.id;
        co_await admit_new_members(in, std::vector<member>(1, host));
        CUSTOS_CO_TRY(auto said, co_await in.trusted.remediate(nullptr, host.cluster,
                                                               std::vector<member>(1, host)));
        CUSTOS_CO_CHECK(c.ends_with(std::move(said)));
        co_return bj::object();
      });
}

} // namespace custos::coordinator
