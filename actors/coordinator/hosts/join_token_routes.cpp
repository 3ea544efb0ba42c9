// Routes that create, list and revoke tokens, and the one that redeems a token of `custos login`.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/changes/indirect_effects.hpp"
#include "actors/coordinator/fan_out/answered_document.hpp"
#include "actors/coordinator/people/administrator_routes.hpp"
#include "actors/coordinator/people/token_creators.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/shell_word.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/join_token.hpp"
#include "messages/protocol/token_answers.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t login_body_bytes_max = 16384;
constexpr std::size_t secret_chars_max = 64;
constexpr std::int64_t login_token_life_s = 3600;

const std::string node_tokens_path = "/cluster/v1/tokens";

struct host_token_request {
  std::string url;
  std::int64_t life_s = 3600;
  std::int64_t uses = 1;
  std::string host_group;
  std::string hosts;
  bool vouches_for_tpm = false;
};

result<host_token_request> read_host_token_request(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, login_body_bytes_max));
  host_token_request out;
  CUSTOS_TRY(out.url, o.string("url", url_bytes_max));
  CUSTOS_CHECK(protocol::check_join_url(out.url));
  CUSTOS_TRY(const auto life, o.optional_integer("life_s", 0, INT64_MAX));
  CUSTOS_TRY(const auto uses, o.optional_integer("uses", 0, INT64_MAX));
  CUSTOS_TRY(const auto group, o.optional_string("host_group", name_bytes_max));
  CUSTOS_TRY(const auto hosts, o.optional_string("hosts", name_bytes_max));
  auto example = hosts.value_or("*");
  std::ranges::replace(example, '*', 'x');
  if (!is_host_name(example))
    return field_error(errc::invalid_argument, "/hosts",
                       "expected a host id, or a pattern in which * stands for any characters");
  out.hosts = hosts.value_or("");
  CUSTOS_TRY(const auto vouches, o.optional_boolean("vouches_for_tpm"));
  out.vouches_for_tpm = vouches.value_or(false);
  CUSTOS_CHECK(o.finish());
  if (group && !is_object_name(*group))
    return bad_object_name("/host_group");
  out.life_s = life.value_or(out.life_s);
  out.uses = uses.value_or(out.uses);
  out.host_group = group.value_or("");
  return out;
}

async<reply> make_host_token(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto cluster, in.known->cluster(c.at("cluster"), cluster_type::trusted));
  CUSTOS_CO_TRY(const auto asked, read_host_token_request(c.request.body));
  if (asked.vouches_for_tpm) {
    CUSTOS_CO_CHECK(require_privilege(c, privilege::configure_host_certificates,
                                      "the token makes TPMs trusted"));
    CUSTOS_CO_CHECK(
        require_privilege(c, privilege::manage_trusted_hosts, "the token admits hosts"));
    c.note_change("vouches_for_tpm", nullptr, true);
  }
  if (!asked.host_group.empty()) {
    CUSTOS_CO_CHECK(
        require_privilege(c, privilege::manage_kms_trust, "the token changes a host group"));
    CUSTOS_CO_CHECK(co_await authorities_with_group(in, asked.host_group));
    c.note_change("host_group", nullptr, bj::string(asked.host_group));
  }
  const auto now = in.now();
  CUSTOS_CO_TRY(const auto secret,
                in.joining->tokens->issue(
                    cluster.id, asked.life_s, asked.uses, now, {}, asked.host_group, c.principal,
                    {asked.hosts, !c.may.has(privilege::manage_trusted_hosts),
                     !c.may.has(privilege::manage_kms_trust), asked.vouches_for_tpm}));
  if (!asked.hosts.empty())
    c.note_change("hosts", nullptr, bj::string(asked.hosts));
  CUSTOS_CO_TRY(const auto text, in.joining->token_text(asked.url, secret.reveal_secret()));
  const protocol::issued_token out{text, token_id(secret.reveal_secret()),
                                   timestamp(now + asked.life_s)};
  c.note_change("uses", nullptr, asked.uses);
  c.note_change("expires", nullptr, bj::string(out.expires));
  c.note_change("token", nullptr, bj::string(out.id));
  co_return protocol::encode(out);
}

struct login_token_request {
  std::string name;
  std::string url;
  std::int64_t life_s = login_token_life_s;
  token_limits limits;
};

result<login_token_request> read_login_token_request(const rooms& in, std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, login_body_bytes_max));
  login_token_request out;
  CUSTOS_TRY(out.name, o.string("name", name_bytes_max));
  CUSTOS_TRY(out.url, o.string("url", url_bytes_max));
  CUSTOS_CHECK(protocol::check_join_url(out.url));
  CUSTOS_TRY(const auto life_s, o.optional_integer("life_s", 0, INT64_MAX));
  CUSTOS_TRY(const auto role, o.optional_string("role", name_bytes_max));
  CUSTOS_CHECK(o.finish());
  CUSTOS_TRY(out.limits.role, role ? result<std::string>(*role) : current_role(in, out.name));
  CUSTOS_CHECK(person_with_role(out.name, out.limits.role));
  out.life_s = life_s.value_or(out.life_s);
  if (out.life_s < host_token_life_s_min || out.life_s > host_token_life_s_max)
    return field_error(errc::invalid_argument, "/life_s", "expected one minute to seven days");
  return out;
}

error name_was_used(const std::string& name) {
  return field_error(errc::already_exists, "/name",
                     name + " has access already, or had it before. Choose another name");
}

/// Returns a warning for each unused token that gives the same person another role.
std::vector<std::string> other_invitations(host_tokens& tokens, const login_token_request& asked,
                                           std::int64_t now) {
  std::vector<std::string> out;
  for (const auto& [id, token] : tokens.list(now))
    if (token.administrator == asked.name && token.used_by.empty() &&
        token.limits.role != asked.limits.role)
      out.emplace_back("an earlier token still makes " + asked.name + " an " + token.limits.role +
                       ". To end it, run `custos join-token revoke " + id + "`");
  return out;
}

async<reply> make_login_token(const rooms& in, call& c, const login_token_request& asked) {
  c.about.object = asked.name;
  CUSTOS_CO_TRY(const auto nodes, asked_nodes(in, c));
  CUSTOS_CO_TRY(const auto known, co_await nodes.read_if_there("principals", asked.name));
  bool needs_key = false;
  if (!known.empty()) {
    CUSTOS_CO_TRY(const auto person, person_with_role(asked.name, asked.limits.role));
    CUSTOS_CO_TRY(needs_key, co_await needs_new_key(in, nodes, person));
  }
  if (!known.empty() && !needs_key)
    co_return field_error(
        errc::already_exists, "/name",
        asked.name +
            " has access already. Choose another name. For a new role, first run "
            "`custos admin remove " +
            text::shell_operand(asked.name) +
            "`. For a lost login, add --key-id and an id from `custos admin list --keys`");
  const auto given = in.access.certified->given();
  if (const auto here = given.find(asked.name);
      known.empty() && here != given.end() && here->second.may)
    co_return name_was_used(asked.name);
  CUSTOS_CO_CHECK(confirm_name(in, c, asked.name, !known.empty()));
  CUSTOS_CO_TRY(const bool is_free, co_await prepare_reuse(in, nodes, asked.name));
  if (!is_free && !needs_key)
    co_return name_was_used(asked.name);
  const auto now = in.now();
  c.note_change("role", nullptr, bj::string(asked.limits.role));
  CUSTOS_CO_TRY(const auto secret,
                in.joining->tokens->issue(nodes.all().front().cluster, asked.life_s, 1, now,
                                          asked.name, {}, c.principal, asked.limits));
  CUSTOS_CO_TRY(const auto text, in.joining->token_text(asked.url, secret.reveal_secret()));
  protocol::issued_token out{text, token_id(secret.reveal_secret()), timestamp(now + asked.life_s)};
  c.note_change("expires", nullptr, bj::string(out.expires));
  c.note_change("token", nullptr, bj::string(out.id));
  out.warnings = other_invitations(*in.joining->tokens, asked, now);
  co_return protocol::encode(out);
}

struct login_request {
  crypto::secret_bytes secret;
  std::string csr;
};

result<login_request> read_login(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_secret_object(body, login_body_bytes_max));
  CUSTOS_TRY(const auto text, o.secret_string("secret", secret_chars_max));
  auto secret = crypto::secret_from_base64url(text);
  if (!secret)
    return field_error(errc::malformed, "/secret", "expected the secret of a login token");
  CUSTOS_TRY(auto csr, o.string("csr", login_body_bytes_max));
  CUSTOS_CHECK(o.finish());
  return login_request{*std::move(secret), std::move(csr)};
}

async<bj::object> issue_for_token(const rooms& in, call& c, const host_tokens::redeemed& token,
                                  const std::string& csr) {
  CUSTOS_CO_CHECK(in.joining->tokens->save_uses());
  CUSTOS_CO_CHECK(current_limits(in.access, token));
  // An earlier release has kept the other tokens for a name when it removed that name.
  if (token.creator.empty() && in.access.certified->given().contains(token.administrator))
    co_return name_was_used(token.administrator);
  CUSTOS_CO_TRY(const auto nodes, in.authorities.nodes_of(token.cluster));
  CUSTOS_CO_TRY(auto person, person_with_role(token.administrator, token.limits.role, csr));
  person.by = token.creator;
  co_return co_await issue_login(in, c, nodes, person);
}

/// The token stays usable if the nodes issue no certificate.
async<reply> log_in_with_token(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto asked, read_login(c.request.body));
  auto& tokens = *in.joining->tokens;
  const auto secret = asked.secret.reveal_secret();
  const auto request = crypto::sha256(as_bytes(asked.csr));
  CUSTOS_CO_TRY(const auto token,
                tokens.redeem(secret, request, in.now(), token_kind::administrator));
  if (!token.first)
    co_return field_error(errc::unauthenticated, "/secret", "this token has been used already");
  c.about.actor = "token:" + token_id(secret);
  const auto issued = co_await issue_for_token(in, c, token, asked.csr);
  if (issued)
    co_return *issued;
  CUSTOS_CO_CHECK(tokens.give_back(secret, request));
  co_return issued.failure();
}

/// A caller sees and revokes login tokens only with the privilege that creates them.
bool may_handle(const call& c, const host_token& token) {
  return token.administrator.empty() || c.may.has(privilege::manage_users);
}

/// A node of an earlier release has no route for listing or revoking tokens.
bool has_no_such_token(const target_outcome& answer) {
  return answer.status == http_status_of(errc::not_found) ||
         answer.status == http_status_of(errc::method_not_allowed);
}

/// Each node stores the tokens that it has issued. A node that does not answer gets a row too.
void add_node_tokens(bj::array& rows, const std::string& cluster, const target_outcome& answer) {
  bj::object row{{"id", "unknown"}, {"kind", "node"}, {"for", cluster},
                 {"uses", 1},       {"used", 0},      {"expires", ""}};
  if (!answer.ok) {
    row["problem"] = answer.target + " may have tokens, but " +
                     (has_no_such_token(answer) ? "needs an upgrade to list them"
                                                : "cannot be asked: " + answer.message);
    rows.push_back(row);
  }
  const auto listed = answered_document<protocol::node_token_list>(answer);
  if (!listed)
    return;
  for (const auto& token : listed->tokens) {
    row["id"] = token.id;
    row["expires"] = timestamp(token.expires);
    rows.push_back(row);
  }
}

async<reply> list_tokens(const rooms& in, call& c) {
  bj::array out;
  for (const auto& [id, token] : in.joining->tokens->list(in.now())) {
    if (!may_handle(c, token))
      continue;
    const bool is_for_hosts = token.administrator.empty();
    bj::object row;
    row["id"] = id;
    row["kind"] = is_for_hosts ? "host" : "administrator";
    row["for"] = is_for_hosts ? token.cluster : token.administrator;
    row["uses"] = token.uses;
    row["used"] = token.used_by.size();
    row["expires"] = timestamp(token.expires);
    if (!is_for_hosts)
      row["role"] = token.limits.role;
    if (!token.host_group.empty())
      row["host_group"] = token.host_group;
    if (!token.limits.hosts.empty())
      row["hosts"] = token.limits.hosts;
    if (token.limits.vouches_for_tpm)
      row["vouches_for_tpm"] = true;
    out.push_back(std::move(row));
  }
  for (const auto& cluster : in.authorities.ids()) {
    const http::call get("GET", node_tokens_path);
    const auto answers =
        co_await in.calls.all(nullptr, in.known->members(cluster), get, c.patience);
    for (const auto& answer : answers)
      add_node_tokens(out, cluster, answer);
  }
  co_return out;
}

result<void> confirm_revocation(const call& c) {
  return require_consent(c, "The token " + c.at("token") + " stops working for good.");
}

bool may_have_node_token(const target_outcome& answer, const std::string& id) {
  const auto listed = answered_document<protocol::node_token_list>(answer);
  if (!listed)
    return !has_no_such_token(answer);
  return std::ranges::any_of(listed->tokens, [&id](const auto& one) { return one.id == id; });
}

/// Fails with `unknown` if every node answers that it does not have the token.
async<> revoke_node_token(const rooms& in, const call& c, error unknown) {
  if (!crypto::from_hex(c.at("token")))
    co_return unknown;
  if (!c.may.has(privilege::manage_trusted_hosts)) {
    unknown.message += ", and a token for a node needs the privilege " +
                       std::string(to_string(privilege::manage_trusted_hosts));
    co_return unknown;
  }
  for (const auto& cluster : in.authorities.ids()) {
    const http::call get("GET", node_tokens_path);
    const auto lists = co_await in.calls.all(nullptr, in.known->members(cluster), get);
    if (std::ranges::none_of(
            lists, [&c](const auto& one) { return may_have_node_token(one, c.at("token")); }))
      continue;
    CUSTOS_CO_CHECK(confirm_revocation(c));
    const http::call erase("DELETE", node_tokens_path + "/" + c.at("token"));
    const auto answers = co_await in.calls.all(nullptr, in.known->members(cluster), erase);
    for (const auto& answer : answers) {
      if (answer.ok)
        co_return result<void>();
      if (!has_no_such_token(answer))
        unknown = make_error(errc::unavailable, answer.target + " may have this token, so try " +
                                                    "again when it answers: " + answer.message);
    }
  }
  co_return unknown;
}

async<> revoke_token(const rooms& in, call& c) {
  const auto all = in.joining->tokens->list(in.now());
  const auto found = all.find(c.at("token"));
  if (found != all.end() && !may_handle(c, found->second))
    co_return require_privilege(c, privilege::manage_users, "the token is for an administrator");
  if (found != all.end() && found->second.used_by.size() < found->second.uses)
    CUSTOS_CO_CHECK(confirm_revocation(c));
  const auto revoked = in.joining->tokens->revoke(c.at("token"));
  if (revoked || revoked.failure().code != errc::not_found)
    co_return revoked;
  co_return co_await revoke_node_token(in, c, revoked.failure());
}

} // namespace

void add_join_token_operations(operations& to, const rooms& in) {
  const std::string tokens = "/custos/v1/join-tokens";
  // These are no tasks, because a task would store the secret.
  to.act({"POST", "/custos/v1/clusters/{cluster}/join-tokens", "custos:HostTokens.create",
          privilege::manage_inventory, "Creates a token with which hosts join the trusted cluster",
          201},
         [&in](call& c) { return make_host_token(in, c); });
  to.act(
      {"POST", "/custos/v1/login-tokens", "custos:LoginTokens.create", privilege::manage_users,
       "Creates a login token with the role administrator, operator or auditor", 201},
      [&in](call& c) { return read_login_token_request(in, c.request.body); },
      [&in](call& c, const login_token_request& asked) { return make_login_token(in, c, asked); });
  to.act({"POST", "/custos/v1/logins", "custos:Administrators.logIn", judges_callers,
          "Issues a person's certificate in exchange for a login token", 201},
         [&in](call& c) { return log_in_with_token(in, c); });
  to.consult({"GET", tokens, "", privilege::read_inventory,
              "Lists the unexpired tokens for nodes, hosts and people, without their secrets"},
             [&in](call& c) { return list_tokens(in, c); });
  to.act({"DELETE", tokens + "/{token}", "custos:JoinTokens.delete", privilege::manage_inventory,
          "Revokes a token; hosts and administrators that have used it keep their access"},
         [&in](call& c) { return revoke_token(in, c); });
}

} // namespace custos::coordinator
