// Who may call the coordinator and the nodes by client certificate: given, listed and taken away at
// both together.

#include "actors/coordinator/people/administrator_routes.hpp"

#include "actors/audit/open_changes.hpp"
#include "actors/audit/strangers.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/people/account_routes.hpp"
#include "actors/coordinator/people/call_effects.hpp"
#include "actors/coordinator/people/credentials.hpp"
#include "actors/coordinator/people/key_list_calls.hpp"
#include "actors/coordinator/rekey/new_authority.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/json/json.hpp"
#include "messages/causes.hpp"
#include "messages/clock.hpp"
#include "messages/config_commands.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/client_certificate.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <map>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

const std::string administrators_path = "/custos/v1/administrators";
const std::string principal_kind = "principals";
constexpr std::string_view administrator_role = "administrator";
constexpr std::string_view operator_word = "operator";
constexpr std::string_view no_role = "none";
constexpr std::string_view unknown_role = "unknown"; ///< the nodes gave no answer

std::string_view role_name(role r) {
  return r == role::administrator ? administrator_role : "auditor";
}

result<new_administrator> read_new_administrator(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, body_bytes_max));
  CUSTOS_TRY(auto name, o.string("name", name_bytes_max));
  CUSTOS_TRY(const auto may, o.string("role", name_bytes_max));
  CUSTOS_TRY(auto csr, o.string("csr", pem_bytes_max));
  CUSTOS_CHECK(o.finish());
  return person_with_role(std::move(name), may, std::move(csr));
}

using role_names = std::map<std::string, std::string, std::less<>>; ///< by principal

async<role_names> roles_at_nodes(const cluster_nodes& nodes) {
  CUSTOS_CO_TRY(const auto seen, co_await nodes.read_all(principal_kind));
  role_names out;
  for (const auto& one : seen.objects) {
    CUSTOS_CO_TRY(auto o, json::parse_object(one.document));
    CUSTOS_CO_TRY(out[one.name], o.string("role", name_bytes_max));
  }
  co_return out;
}

// ---- list ---------------------------------------------------------------------------------------

/// The role that counts for more.
std::string_view greater_role(std::string_view a, std::string_view b) {
  return b != unknown_role && (b == administrator_role || a == no_role) ? b : a;
}

std::string_view role_at_coordinator(const rooms& in, const std::string& name) {
  const auto found = in.access.certified->role_of(name);
  if (found.empty())
    return no_role;
  if (found == operator_role)
    return operator_word;
  return role_name(found == trusted_admin_role ? role::administrator : role::auditor);
}

/// Who says that this name has access.
std::string_view source_of_access(const rooms& in, const std::string& name) {
  const auto given = in.access.certified->given();
  const auto said = given.find(name);
  if (said != given.end() && said->second.may)
    return "added";
  return in.access.certified->configured().contains(name) ? "configuration" : "nodes";
}

bj::object shown_administrator(const rooms& in, const std::string& name,
                               std::string_view at_nodes) {
  const auto at_coordinator = role_at_coordinator(in, name);
  bj::object out{{"name", name},
                 {"role", greater_role(at_coordinator, at_nodes)},
                 {"role_at_coordinator", at_coordinator},
                 {"role_at_nodes", at_nodes},
                 {"source", source_of_access(in, name)},
                 {"protected", name == in.own->connection_name}};
  const auto given = in.access.certified->given();
  if (const auto said = given.find(name); said != given.end()) {
    out["since"] = timestamp(said->second.since);
    if (said->second.certificate_expires != 0)
      out["certificate_expires"] = timestamp(in.access.certified->latest_expiry(name));
  }
  return out;
}

bj::object shown_key(const accepted_key& key, const key_policy& policy, std::int64_t now) {
  bj::object out{{"id", key.key_id},
                 {"since", timestamp(key.since)},
                 {"has_lapsed", protocol::has_lapsed(key, policy, now)}};
  if (!key.by.empty())
    out["by"] = key.by;
  if (key.used != 0)
    out["last_used"] = timestamp(key.used);
  if (!key.server.empty())
    out["server"] = key.server;
  return out;
}

/// Adds the keys to each person. `is_current` is false if the coordinator's copy may be behind.
void add_keys_of_people(const rooms& in, const std::string& cluster, bool is_current,
                        bj::array& people) {
  const auto list = in.access.keys->list_of(cluster);
  if (!list || !list->is_kept)
    return;
  std::map<std::string, bj::array> by_owner;
  for (const auto& key : current_keys(in, cluster))
    by_owner[key.owner].push_back(shown_key(key, list->policy, in.now()));
  for (auto& one : people) {
    auto& person = one.get_object();
    person["keys"] = by_owner[json::text_of(person, "name")];
    person["has_all_keys"] = list->policy.closed && is_current;
  }
}

async<reply> list_administrators(const rooms& in, call& c) {
  const auto nodes = asked_nodes(in, c);
  auto at_nodes = result<role_names>(make_error(errc::unavailable, ""));
  if (nodes)
    at_nodes = co_await roles_at_nodes(*nodes);
  // What the coordinator knows is told while the nodes are away, too.
  const auto elsewhere = at_nodes ? no_role : unknown_role;
  role_names all;
  for (const auto& [name, may] : in.access.certified->configured())
    all[name] = elsewhere;
  for (const auto& [name, access] : in.access.certified->given())
    if (access.may)
      all[name] = elsewhere;
  if (at_nodes)
    for (const auto& [name, may] : *at_nodes)
      all[name] = may;
  bj::array list;
  for (const auto& [name, may] : all)
    list.push_back(shown_administrator(in, name, may));
  if (nodes) {
    const auto cluster = nodes->all().front().cluster;
    bool is_current = false;
    if (at_nodes) {
      const auto read = co_await exchange_key_list(in, cluster);
      is_current = read.ok();
    }
    add_keys_of_people(in, cluster, is_current, list);
  }
  co_return list;
}

// ---- add ----------------------------------------------------------------------------------------

/// Whether the coordinator would take a caller with this certificate for its owner.
bool is_accepted(const rooms& in, const crypto::certificate& certificate) {
  crypto::verify_options options;
  options.use = crypto::purpose::tls_client;
  options.now = in.now();
  return crypto::verify_chain(certificate, {}, in.anchors, options).ok();
}

async<> confirm_addition(const rooms& in, const call& c, cluster_nodes nodes,
                         const new_administrator& given) {
  nodes.work_for(nullptr);
  CUSTOS_CO_TRY(const auto known, co_await nodes.read_if_there(principal_kind, given.name));
  if (!known.empty()) {
    CUSTOS_CO_TRY(const bool needs_key, co_await needs_new_key(in, nodes, given));
    if (!needs_key) // The addition is refused, unless this task has made the name itself.
      co_return result<void>();
  }
  co_return confirm_name(in, c, given.name, !known.empty());
}

// ---- remove -------------------------------------------------------------------------------------

error only_by_force(const std::string& why) {
  return make_error(errc::invalid_argument,
                    why + ". If you mean it, repeat it with --force (force=true)");
}

/// Whether nobody administrates there without this one; the coordinator itself does not count.
bool is_last_administrator(const role_names& there, const std::string& name,
                           const std::string& coordinator) {
  const auto found = there.find(name);
  return found != there.end() && found->second == administrator_role &&
         std::none_of(there.begin(), there.end(), [&](const auto& other) {
           return other.second == administrator_role && other.first != name &&
                  other.first != coordinator;
         });
}

/// Fails if the name is the caller's or the last administrator's. `nodes` is null if they are away.
async<> check_others_remain(const rooms& in, const call& c, const cluster_nodes* nodes,
                            const std::string& name) {
  if (name == c.principal)
    co_return only_by_force(name + " is you: this would take away your own access");
  role_names at_coordinator;
  const auto here = in.access.certified->principals();
  for (const auto& [one, access] : here->principals)
    at_coordinator.emplace(one, role_name(access.may));
  role_names at_nodes;
  if (nodes != nullptr) {
    CUSTOS_CO_TRY(at_nodes, co_await roles_at_nodes(*nodes));
  }
  if (is_last_administrator(at_coordinator, name, in.own->connection_name) ||
      is_last_administrator(at_nodes, name, in.own->connection_name))
    co_return only_by_force(name + " is the last administrator with a certificate: add another "
                                   "one first");
  co_return result<void>();
}

/// Returns whether a token that has not expired matches.
bool has_token(const rooms& in, const std::function<bool(const host_token&)>& matches) {
  return in.joining && std::ranges::any_of(in.joining->tokens->list(in.now()),
                                           [&](const auto& one) { return matches(one.second); });
}

/// Returns whether the key is the caller's, or that of a coordinator of the group.
bool is_key_in_use_here(const rooms& in, const call& c, const accepted_key& key) {
  return (c.request.peer && key.owner == c.principal &&
          key.key_id == protocol::key_id_of(c.request.peer)) ||
         (in.group != nullptr && std::ranges::count(in.group->status().coordinators, key.key_id,
                                                    &group_coordinator::key_id) != 0);
}

bool has_access_here(const rooms& in, const std::string& name) {
  const auto user = in.access.users->user(name);
  return in.access.certified->principals()->principals.contains(name) ||
         (user && user->has_login) ||
         has_token(in, [&name](const host_token& t) { return t.administrator == name; });
}

/// Fails for a name that the site has never known, because a typing error must not pass for the
/// removal of a person.
async<> check_was_removed(const rooms& in, const cluster_nodes& nodes, const std::string& name) {
  CUSTOS_CO_TRY(const auto ended, co_await nodes.read_if_there("withdrawals", name));
  if (!ended.empty() || in.access.certified->given().contains(name))
    co_return result<void>();
  co_return no_such_object("name", "nobody named " + name +
                                       " has a login. `custos admin list` shows who has" +
                                       (in.access.sign_in_issuer().empty()
                                            ? ""
                                            : ". Remove people of the sign-in provider there, "
                                              "and run `custos sign-in log-out`"));
}

/// Makes all checks of a removal. Returns false if the person has been removed already.
async<bool> confirm_removal(const rooms& in, const call& c, result<cluster_nodes> nodes,
                            const std::string& name) {
  // Only a coordinator without any nodes can do without them, and only by force.
  if (!c.is_forced() || !in.authorities.ids().empty())
    CUSTOS_CO_CHECK(nodes);
  auto known = nodes ? result<bj::object>(bj::object()) : nodes.failure();
  if (nodes) {
    nodes->work_for(nullptr);
    known = co_await nodes->read_if_there(principal_kind, name);
  }
  if (!has_access_here(in, name) && !c.runs_again()) {
    CUSTOS_CO_CHECK(known);
    if (known->empty()) {
      CUSTOS_CO_CHECK(co_await check_was_removed(in, *nodes, name));
      co_return false;
    }
  }
  if (!c.is_forced())
    CUSTOS_CO_CHECK(co_await check_others_remain(in, c, known ? &*nodes : nullptr, name));
  auto effect = "The keys, the password and the tokens of " + name + " end for good.";
  if (!known)
    effect += " The nodes accept no change now, so only the coordinator will refuse " + name +
              ". Repeat the removal when they answer.";
  CUSTOS_CO_CHECK(require_consent(c, std::move(effect)));
  co_return true;
}

async<reply> remove_administrator(const rooms& in, call& c) {
  const auto name = c.at("name");
  c.about.object = name;
  if (name == in.own->connection_name)
    co_return field_error(errc::forbidden, "name",
                          "the coordinator itself calls the nodes by this name, and could not "
                          "manage them without it");
  const auto nodes = asked_nodes(in, c);
  CUSTOS_CO_TRY(const bool has_access, co_await confirm_removal(in, c, nodes, name));
  if (has_access)
    CUSTOS_CO_CHECK(co_await end_access(in, c, nodes, name));
  else
    note_no_change(c);
  auto warnings = co_await nodes_that_may_accept(in, name);
  const auto ended = co_await nodes->read_if_there("withdrawals", name);
  if (!ended || ended->empty())
    warnings.push_back("do not add " + name +
                       " again before all nodes are upgraded, or its certificates work again");
  const auto cluster = nodes->all().front().cluster;
  if (const auto read = co_await exchange_key_list(in, cluster); !read)
    warnings.push_back("keys that " + name +
                       " has made for others may be missing here: " + read.failure().message);
  for (const auto& key : current_keys(in, cluster))
    if (key.by == audit::actor_of_person(name) && key.owner != name &&
        !is_key_in_use_here(in, c, key))
      warnings.push_back(outliving_key_warning(key));
  if (in.access.users->user(name))
    warnings.push_back("a separate user named " + name +
                       " can still log in with a password. To end that, run `custos user remove " +
                       name + "`");
  const auto is_from_anybody = [](const host_token& t) {
    return t.creator.empty() && t.used_by.size() < t.uses;
  };
  if (has_token(in, is_from_anybody))
    warnings.emplace_back("tokens from an earlier release remain valid, because their creators are "
                          "unknown. Check `custos join-token list`");
  co_return c.reports(warnings);
}

/// Withdraws the certificates of a name at the nodes, and erases it. Returns whether they knew it.
async<bool> end_access_at(const rooms& in, const cluster_nodes& nodes, const std::string& name,
                          bool had_access) {
  CUSTOS_CO_TRY(const auto known, co_await nodes.read_if_there(principal_kind, name));
  if (known.empty() && !had_access)
    co_return false;
  CUSTOS_CO_CHECK(co_await withdraw_name(in, nodes, name));
  const auto erased = co_await nodes.erase(principal_kind, name);
  if (erased || erased.failure().code == errc::not_found)
    co_return erased.ok();
  co_return erased.failure();
}

} // namespace

result<new_administrator> person_with_role(std::string name, std::string_view word,
                                           std::string csr) {
  if (!is_object_name(name))
    return field_error(errc::invalid_argument, "/name",
                       "\"" + name +
                           "\" cannot be used. Choose a name of A-Z a-z 0-9 . _ - that begins with "
                           "a letter or digit");
  CUSTOS_CHECK(check_not_reserved(name));
  if (name.size() > crypto::common_name_chars_max)
    return field_error(errc::invalid_argument, "/name",
                       "the name has " + std::to_string(name.size()) +
                           " characters, and a certificate takes 64. Choose a shorter one");
  if (word != administrator_role && word != operator_word && word != role_name(role::auditor))
    return field_error(errc::invalid_argument, "/role",
                       "expected administrator, operator or auditor");
  return new_administrator{std::move(name),
                           word == administrator_role ? role::administrator : role::auditor,
                           std::move(csr), word == operator_word};
}

async<bool> end_access(const rooms& in, call& c, const result<cluster_nodes>& nodes,
                       const std::string& name) {
  const auto before = in.access.certified->principals();
  if (before->principals.contains(name))
    c.note_change("role", bj::string(role_at_coordinator(in, name)), nullptr);
  // The tokens go first, because a repeated call would find no access left.
  const bool is_invited =
      has_token(in, [&name](const host_token& t) { return t.administrator == name; });
  if (is_invited || (before->principals.contains(name) && in.joining))
    CUSTOS_CO_CHECK(in.joining->tokens->revoke_all_of(name));
  CUSTOS_CO_TRY(const bool was_taken, in.access.certified->take(name, in.now()));
  CUSTOS_CO_CHECK(remove_password_of_login(in, name));
  const bool had_access = was_taken || is_invited;
  auto gone = nodes ? result<bool>(false) : nodes.failure();
  if (nodes)
    gone = co_await end_access_at(in, *nodes, name, had_access);
  if (gone)
    co_return *gone || had_access;
  if (had_access) {
    auto partly = c.about;
    partly.outcome = audit::unknown_outcome;
    in.audit(std::move(partly));
  }
  auto failed = gone.failure();
  failed.check.clear();
  failed.message = "the coordinator refuses " + name +
                   ", whose password and tokens have ended. The nodes may still accept their keys, "
                   "so repeat this when they answer: " +
                   reason_of_nodes(failed);
  co_return failed;
}

async<bool> prepare_reuse(const rooms& in, const cluster_nodes& nodes, const std::string& name) {
  if (!in.access.certified->given().contains(name))
    co_return true;
  CUSTOS_CO_TRY(const auto known, co_await nodes.read_if_there(principal_kind, name));
  if (!known.empty() || in.access.certified->principals()->principals.contains(name))
    co_return false;
  co_return co_await withdraw_name(in, nodes, name);
}

result<cluster_nodes> asked_nodes(const rooms& in, const call& c) {
  const auto given = c.request.query.find("cluster");
  const auto known = in.authorities.ids();
  if (given == c.request.query.end() && known.size() != 1)
    return field_error(errc::invalid_argument, "cluster",
                       known.empty() ? "expected a trust authority cluster in the inventory: add "
                                       "one with `custos inventory add-cluster`"
                                     : "expected one of " + joined(known));
  CUSTOS_TRY(auto nodes, in.authorities.nodes_of(given == c.request.query.end() ? known.front()
                                                                                : given->second));
  nodes.work_for(c.run);
  return nodes;
}

async<bool> needs_new_key(const rooms& in, const cluster_nodes& nodes,
                          const new_administrator& given) {
  const auto cluster = nodes.all().front().cluster;
  CUSTOS_CO_TRY(const auto list, co_await exchange_key_list(in, cluster));
  const auto here = in.access.certified->principals();
  const auto ended = here->withdrawals.find(given.name);
  const bool has_lost_key = ended != here->withdrawals.end() && !ended->second.keys.empty();
  bool has_lapsed_key = false;
  for (const auto& key : current_keys(in, cluster)) {
    if (key.owner == given.name && !protocol::has_lapsed(key, list.policy, in.now()))
      co_return false;
    has_lapsed_key = has_lapsed_key || key.owner == given.name;
  }
  const auto role = role_at_coordinator(in, given.name);
  const auto all = in.access.certified->given();
  const auto access = all.find(given.name);
  const bool never_had_key = access != all.end() && access->second.certificate_expires == 0;
  if (role == no_role || !(list.policy.closed || has_lost_key || has_lapsed_key || never_had_key))
    co_return false;
  if (role != (given.is_operator ? operator_word : role_name(given.may)))
    co_return field_error(errc::already_exists, "/role",
                          given.name + " is an " + std::string(role) +
                              ". Invite them with that role, or run `custos admin remove " +
                              given.name + "` first");
  co_return true;
}

result<std::string> current_role(const rooms& in, const std::string& name) {
  if (const auto word = role_at_coordinator(in, name); word != no_role)
    return std::string(word);
  return field_error(errc::invalid_argument, "/role",
                     name + " is new, and needs a role: administrator, operator or auditor");
}

result<void> confirm_name(const rooms& in, const call& c, const std::string& name, bool is_known) {
  const auto user = in.access.users->user(name);
  const auto acts = " Whoever gets the new login acts as " + name;
  if (is_known && user && user->has_login)
    return require_consent(c, name + " has an account already." + acts +
                                  ", and can replace its password and second factor.");
  if (is_known || role_at_coordinator(in, name) != no_role || (user && !user->has_login))
    return require_consent(c, "Somebody has the name " + name + " already." + acts + ".");
  return {};
}

async<bj::object> add_administrator(const rooms& in, call& c, cluster_nodes nodes,
                                    const new_administrator& given) {
  c.about.object = given.name;
  const auto has_access = field_error(errc::already_exists, "/name",
                                      given.name + " has access already: take it away first, or "
                                                   "choose another name");
  // A certificate that nobody gets must not put its key on the list.
  auto unrecorded = nodes;
  unrecorded.work_for(nullptr);
  CUSTOS_CO_TRY(const auto known, co_await unrecorded.read_if_there(principal_kind, given.name));
  const bool is_known = !known.empty() && !c.runs_again();
  if (is_known) {
    CUSTOS_CO_TRY(const bool needs_key, co_await needs_new_key(in, nodes, given));
    if (!needs_key)
      co_return has_access;
  }
  const bj::object request{{"csr", given.csr}, {"name", given.name}};
  http::call issue("POST", "/cluster/v1/certificates", bj::serialize(request));
  if (!c.run)
    issue.headers = gateway::headers_of({given.by.empty() ? c.principal : given.by, ""});
  CUSTOS_CO_TRY(const auto issued, co_await nodes.ask_object(std::move(issue)));
  const auto* const pem = issued.if_contains("certificate");
  if (pem == nullptr || !pem->is_string())
    co_return make_error(errc::internal, "unexpected answer of a node: expected a certificate");
  CUSTOS_CO_TRY(const auto certificate,
                crypto::certificate_from_pem(as_bytes(std::string_view(pem->get_string()))));
  const auto role = given.is_operator ? operator_word : role_name(given.may);
  c.note_change("role", nullptr, bj::string(role));
  c.note_change("key_id", nullptr, bj::string(protocol::key_id_of(certificate)));
  if (!is_known) {
    const auto document = cluster::encode_object(principal{given.name, given.may});
    const auto made = co_await nodes.create(principal_kind, given.name, bj::serialize(document));
    if (!made && made.failure().code == errc::already_exists)
      co_return has_access;
    CUSTOS_CO_CHECK(made);
    // A restore may have brought back the password of a former holder of this name.
    CUSTOS_CO_CHECK(remove_password_of_login(in, given.name));
  }
  // The new key must work here even if the nodes go away. Otherwise its first use fetches the list.
  std::vector<accepted_key> stored_on;
  if (!given.server.empty())
    stored_on.emplace_back(protocol::entry_for(certificate)).server = given.server;
  [[maybe_unused]] const auto listed =
      co_await exchange_key_list(in, nodes.all().front().cluster, std::move(stored_on));
  const bool accepted = is_accepted(in, certificate);
  const given_access access{given.may, in.now(), certificate.not_after(), given.is_operator};
  if (const withdrawal earlier{given.name, protocol::generation_of(certificate)};
      accepted && earlier.generation != 0)
    CUSTOS_CO_CHECK(in.access.certified->withdraw(earlier));
  if (accepted)
    CUSTOS_CO_CHECK(in.access.certified->give(given.name, access));
  co_return bj::object{{"name", given.name},
                       {"role", role},
                       {"certificate", *pem},
                       {"certificate_expires", timestamp(certificate.not_after())},
                       {"accepted_by_coordinator", accepted}};
}

async<> add_person_without_key(const rooms& in, const cluster_nodes& nodes,
                               const new_administrator& given) {
  CUSTOS_CO_TRY(const auto known, co_await nodes.read_if_there(principal_kind, given.name));
  if (!known.empty()) {
    CUSTOS_CO_TRY(const bool needs_key, co_await needs_new_key(in, nodes, given));
    if (needs_key)
      co_return result<void>();
    co_return make_error(errc::already_exists,
                         given.name + " has a login already. For a password, run `custos password "
                                      "--second-factor` where that login is stored");
  }
  const auto document = cluster::encode_object(principal{given.name, given.may});
  CUSTOS_CO_CHECK(co_await nodes.create(principal_kind, given.name, bj::serialize(document)));
  // A restore may have brought back the password of a former holder of this name.
  CUSTOS_CO_CHECK(remove_password_of_login(in, given.name));
  co_return in.access.certified->give(given.name, {given.may, in.now(), 0, given.is_operator});
}

async<bj::object> issue_login(const rooms& in, call& c, cluster_nodes nodes,
                              new_administrator given) {
  CUSTOS_CO_TRY(const auto signers, co_await former_audit_signers(in));
  CUSTOS_CO_TRY(auto out, co_await add_administrator(in, c, nodes, given));
  if (!signers.empty())
    out["former_signers"] = signers;
  out["ca"] = nodes.all().front().certificate + in.server_certificate.pem();
  co_return out;
}

void add_administrator_operations(operations& to, const rooms& in) {
  const std::string service = "custos:Administrators";
  to.read({"GET", administrators_path, "", p::read_users,
           "Who may call the coordinator and the nodes by client certificate"},
          [&in](call& c) { return list_administrators(in, c); });
  to.change({"POST", administrators_path, service + ".create", p::manage_users,
             "Gives access by a certificate that a node issues for a CSR", 201},
            read_new_administrator, [&in](call& c, const new_administrator& given) -> async<reply> {
              c.about.object = given.name;
              CUSTOS_CO_TRY(const auto nodes, asked_nodes(in, c));
              CUSTOS_CO_CHECK(co_await confirm_addition(in, c, nodes, given));
              CUSTOS_CO_CHECK(co_await prepare_reuse(in, nodes, given.name));
              CUSTOS_CO_TRY(const auto added, co_await add_administrator(in, c, nodes, given));
              co_return added;
            });
  to.change({"DELETE", administrators_path + "/{name}", service + ".delete", p::manage_users,
             "Takes access away at coordinator and nodes; your own and that of the last "
             "administrator only with force=true"},
            [&in](call& c) { return remove_administrator(in, c); });
}

} // namespace custos::coordinator
