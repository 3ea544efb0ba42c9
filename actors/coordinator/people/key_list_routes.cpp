// Routes for single keys of people and coordinators, and for the rules of their list
// (docs/decisions/0065).

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/people/administrator_routes.hpp"
#include "actors/coordinator/people/call_effects.hpp"
#include "actors/coordinator/people/credentials.hpp"
#include "actors/coordinator/people/key_list_calls.hpp"
#include "actors/coordinator/people/key_list_closing.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t key_id_digits = 2 * sizeof(crypto::sha256_digest);
constexpr std::size_t typed_key_digits_min = 8;

bool calls_by_certificate(const call& c) {
  return c.request.header_value(session_header).empty() &&
         c.request.header_value("Authorization").empty();
}

// ---- removing one key ---------------------------------------------------------------------------

/// Returns the key of this owner whose id begins with `typed`. A whole id need not be on the list,
/// because an open list accepts other keys too.
result<accepted_key> chosen_key(const std::vector<accepted_key>& keys, const std::string& owner,
                                const std::string& typed) {
  if (typed.size() < typed_key_digits_min || typed.size() > key_id_digits ||
      !text::is_lower_hex(typed, typed.size()))
    return field_error(errc::invalid_argument, "key",
                       "expected 8 to 64 hex digits of a key in `custos admin list --keys`");
  const auto matches = [&](const accepted_key& one) {
    return one.owner == owner && one.key_id.starts_with(typed);
  };
  if (std::ranges::count_if(keys, matches) > 1)
    return field_error(errc::invalid_argument, "key",
                       "several keys begin with " + typed +
                           ". Give the whole id from `custos --json admin list`");
  if (const auto found = std::ranges::find_if(keys, matches); found != keys.end())
    return *found;
  if (typed.size() == key_id_digits)
    return accepted_key{protocol::accepted_key_name(owner, typed), owner, typed};
  return field_error(errc::not_found, "key",
                     owner + " has no key " + typed + ". See `custos admin list --keys`");
}

std::vector<std::string> withdrawn_keys_of(const rooms& in, const std::string& owner) {
  const auto known = in.access.certified->principals();
  const auto found = known->withdrawals.find(owner);
  return found == known->withdrawals.end() ? std::vector<std::string>() : found->second.keys;
}

/// Returns whether `typed` names a key that was removed here, and no key that still works.
bool was_key_removed(const rooms& in, const std::string& cluster, const std::string& owner,
                     const std::string& typed) {
  const auto is_named = [&typed](const std::string& id) { return id.starts_with(typed); };
  return typed.size() >= typed_key_digits_min &&
         std::ranges::any_of(withdrawn_keys_of(in, owner), is_named) &&
         std::ranges::none_of(current_keys(in, cluster), [&](const accepted_key& one) {
           return one.owner == owner && is_named(one.key_id);
         });
}

result<void> check_key_can_go(const rooms& in, const call& c, const accepted_key& key) {
  if (in.group != nullptr && key.owner == in.own->connection_name)
    for (const auto& one : in.group->status().coordinators)
      if (one.key_id == key.key_id)
        return field_error(errc::forbidden, "key",
                           "the coordinator " + one.name +
                               " uses this key. Run `custos server remove " + one.name + "`");
  if (!c.is_forced() && calls_by_certificate(c) &&
      protocol::entry_for(c.request.peer).name == key.name)
    return make_error(errc::invalid_argument, "this is the key that you are using. If you mean it, "
                                              "repeat it with --force (force=true)");
  if (withdrawn_keys_of(in, key.owner).size() >= withdrawn_keys_max)
    return make_error(errc::too_large, key.owner + " has " + std::to_string(withdrawn_keys_max) +
                                           " withdrawn keys, which is the limit");
  return require_consent(c, "The key " + short_key_id(key) + " of " + key.owner +
                                " ends for good, and so do the tokens of " + key.owner + ".");
}

async<reply> remove_key(const rooms& in, call& c) {
  const auto owner = c.at("name");
  c.about.object = owner;
  CUSTOS_CO_TRY(const auto nodes, asked_nodes(in, c));
  const auto cluster = nodes.all().front().cluster;
  const auto read = co_await exchange_key_list(in, cluster);
  const auto known = in.access.keys->list_of(cluster);
  if (!known)
    co_return read.failure();
  if (was_key_removed(in, cluster, owner, c.at("key"))) {
    note_no_change(c);
    const auto warnings = co_await send_withdrawal(in, owner, "the key");
    co_return c.reports(warnings);
  }
  const auto chosen = chosen_key(known->keys, owner, c.at("key"));
  if (!chosen && chosen.failure().code == errc::not_found)
    CUSTOS_CO_CHECK(read);
  CUSTOS_CO_TRY(const auto key, chosen);
  const bool is_listed = std::ranges::count(known->keys, key.name, &accepted_key::name) != 0;
  if (!is_listed && read && !in.access.certified->principals()->principals.contains(owner)) {
    CUSTOS_CO_TRY(const auto at_nodes, co_await nodes.read_if_there("principals", owner));
    if (at_nodes.empty())
      co_return no_such("name");
  }
  CUSTOS_CO_CHECK(check_key_can_go(in, c, key));
  c.note_change("key_id", bj::string(key.key_id), nullptr);
  // The holder of the key may have made tokens, or have the console open.
  if (in.joining)
    CUSTOS_CO_CHECK(in.joining->tokens->revoke_all_of(owner));
  const auto user = in.access.users->user(owner);
  if (user && user->has_login)
    in.access.sessions->close_all(owner);
  withdrawal ended{owner};
  ended.keys.push_back(key.key_id);
  CUSTOS_CO_TRY(auto warnings, co_await withdraw_everywhere(in, ended, "the key"));
  if (!is_listed)
    warnings.push_back("this key of " + owner + " was not on the list. Check its id");
  if (user && user->has_login)
    warnings.push_back("the password of " + owner +
                       " still works, and this key could have set it. Replace it with `custos "
                       "password` or `custos user set-password " +
                       owner + "`");
  for (const auto& other : current_keys(in, cluster))
    if (other.by == owner && other.since >= key.since && owner != in.own->connection_name)
      warnings.push_back(outliving_key_warning(other));
  co_return c.reports(warnings);
}

// ---- the policy ---------------------------------------------------------------------------------

later<bj::object> shown_key_policy(const rooms& in, const std::string& cluster,
                                   const protocol::key_list& list) {
  auto policy = list.policy;
  policy.requires_code = requires_code(in);
  auto out = protocol::encode(policy);
  const auto schedule = [&] { // The copy is never older than `list`.
    return schedule_closing(in, cluster, in.access.keys->list_of(cluster).value_or(list));
  };
  if (const auto due = co_await hand_to_actor(in, schedule); due && *due != 0)
    out["closes"] = timestamp(*due);
  co_return out;
}

async<reply> show_key_policy(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto nodes, asked_nodes(in, c));
  http::call get("GET", protocol::key_list_path);
  const auto cluster = nodes.all().front().cluster;
  CUSTOS_CO_TRY(const auto list, co_await ask_for_key_list(in, cluster, std::move(get)));
  co_return co_await shown_key_policy(in, cluster, list);
}

/// Fails if the change would lock out a coordinator or the caller.
result<void> check_policy_change(const rooms& in, const call& c, const key_policy& before,
                                 const key_policy& after) {
  if (after.closed && !before.closed && in.group != nullptr)
    for (const auto& one : in.group->status().coordinators)
      if (one.key_id.empty())
        return make_error(errc::revision_conflict,
                          "the key of the coordinator " + one.name +
                              " is unknown. Upgrade and start it, or run `custos server remove " +
                              one.name + "`");
  if (!after.requires_code || before.requires_code)
    return {};
  if (in.own->connection_name != protocol::coordinator_owner)
    return make_error(errc::invalid_argument,
                      "the nodes take codes only from a coordinator whose certificate has the name "
                      "coordinator, and this one has " +
                          in.own->connection_name + ". Give it such a certificate");
  const auto user = in.access.users->user(c.principal);
  const bool has_factor = user && user->factor && (user->has_login || !calls_by_certificate(c));
  if (!has_factor && c.request.header_value("Authorization").empty() &&
      !is_name_at(in.access.sign_in_issuer(), c.principal))
    return make_error(errc::invalid_argument,
                      "this would lock you out, because " + c.principal +
                          " has no second factor. Run `custos password --second-factor`");
  return {};
}

/// Returns a sentence about the keys that lapse at once, and one about those that work again.
std::vector<std::string> changed_lapses(const rooms& in, const protocol::key_list& before,
                                        const key_policy& after) {
  std::vector<std::string> lapsing;
  std::vector<std::string> returning;
  for (const auto& key : before.keys)
    if (const bool lapses = protocol::has_lapsed(key, after, in.now());
        lapses != protocol::has_lapsed(key, before.policy, in.now()))
      (lapses ? lapsing : returning).push_back(key.owner + " " + short_key_id(key));
  std::vector<std::string> out;
  if (!returning.empty())
    out.push_back("These keys have lapsed, and work again now: " + text::joined(returning) +
                  ". End one with `custos admin remove NAME --key-id KEY`.");
  if (!lapsing.empty())
    out.push_back("These keys lapse now: " + text::joined(lapsing) +
                  ". Their owners need a new login.");
  return out;
}

/// Returns a sentence for each change of a rule that needs consent.
std::vector<std::string> effects_of_policy(const key_policy& before, const key_policy& after) {
  std::vector<std::string> out;
  if (after.closed && !before.closed)
    out.emplace_back("Every key that is not on the list stops working.");
  if (before.closed && !after.closed)
    out.push_back("For " + std::to_string(open_key_list_days) +
                  " days, every certificate that the site has issued and not withdrawn gets in, "
                  "and then stays on the list.");
  if (before.lapse_days != 0 && after.lapse_days == 0)
    out.emplace_back("Unused keys never lapse.");
  if (before.lapse_days != 0 && after.lapse_days > before.lapse_days)
    out.push_back("Unused keys work for " + std::to_string(after.lapse_days) + " days instead of " +
                  std::to_string(before.lapse_days) + ".");
  if (before.requires_code && !after.requires_code)
    out.emplace_back("An administrator's key file alone can download every secret of the site.");
  return out;
}

async<reply> set_key_policy(const rooms& in, call& c, const protocol::key_policy_change& change) {
  CUSTOS_CO_TRY(const auto nodes, asked_nodes(in, c));
  const auto cluster = nodes.all().front().cluster;
  c.about.object = cluster;
  CUSTOS_CO_TRY(const auto before, co_await exchange_key_list(in, cluster));
  if (!before.is_kept)
    co_return make_error(errc::unsupported,
                         "the list of accepted keys begins when all nodes are upgraded. Upgrade "
                         "those that `custos cluster status` shows with an earlier version");
  const auto after = change.applied_to(before.policy);
  CUSTOS_CO_CHECK(check_policy_change(in, c, before.policy, after));
  const bool is_code_required_here = in.known->recovery().requires_code;
  if (after == before.policy &&
      change.requires_code.value_or(is_code_required_here) == is_code_required_here) {
    note_no_change(c);
    co_return co_await shown_key_policy(in, cluster, before);
  }
  auto in_force = before.policy;
  in_force.requires_code = requires_code(in);
  auto effects = effects_of_policy(in_force, change.applied_to(in_force));
  const auto lapses = changed_lapses(in, before, after);
  effects.insert(effects.end(), lapses.begin(), lapses.end());
  CUSTOS_CO_CHECK(require_consent_to_all(c, effects));
  c.note_changes(audit::difference(bj::serialize(protocol::encode(before.policy)),
                                   bj::serialize(protocol::encode(after))));
  http::call put("PUT", protocol::key_list_path, bj::serialize(protocol::encode(change)));
  put.headers = gateway::headers_of({c.principal, ""});
  CUSTOS_CO_TRY(const auto list, co_await ask_for_key_list(in, cluster, std::move(put)));
  auto stored = in.known->change_recovery([&change](recovery_setting& setting) {
    setting.requires_code = change.requires_code.value_or(setting.requires_code);
  });
  if (!stored)
    stored.failure().message.insert(0, "the nodes have the new rules, but the coordinator cannot "
                                       "store whether codes are required, so repeat this: ");
  CUSTOS_CO_CHECK(stored);
  auto shown = co_await shown_key_policy(in, cluster, list);
  if (!lapses.empty())
    shown["warnings"] = bj::value_from(lapses);
  co_return shown;
}

// ---- unlocking ----------------------------------------------------------------------------------

result<std::string> read_unlock_code(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, body_bytes_max));
  CUSTOS_TRY(auto code, o.string("code", factor_code_digits));
  CUSTOS_CHECK(o.finish());
  return code;
}

async<reply> unlock_key(const rooms& in, call& c, const std::string& code) {
  c.about.object = c.principal;
  const auto user = in.access.users->user(c.principal);
  if (!calls_by_certificate(c))
    co_return make_error(errc::invalid_argument, "only a certificate is unlocked. A session counts "
                                                 "as unlocked if its user has a second factor");
  const std::string way_back = "Ask an administrator for a new login, or run `custos login "
                               "--local` as root on a server";
  if (!user || !user->has_login || !user->factor)
    co_return make_error(errc::forbidden,
                         c.principal + " has no second factor. " +
                             (c.is_locked ? way_back : "Run `custos password --second-factor`"));
  if (user->factor->is_locked())
    co_return make_error(errc::forbidden,
                         "this account is locked after too many wrong codes. " + way_back);
  CUSTOS_CO_TRY(const bool is_right, in.access.users->use_code(c.principal, code, in.now()));
  if (!is_right)
    co_return field_error(errc::forbidden, "/code",
                          "the code is wrong, or was used already. Wait for the next one");
  const auto until = in.now() + protocol::unlocked_s;
  in.access.keys->unlock(c.request.peer, until);
  c.note_change("key_id", nullptr, bj::string(protocol::key_id_of(c.request.peer)));
  bj::array warnings;
  for (const auto& cluster : in.authorities.ids()) {
    if (const auto sent = co_await exchange_key_list(in, cluster); !sent)
      warnings.emplace_back("the nodes of " + cluster +
                            " still require a code: " + sent.failure().message);
  }
  co_return bj::object{{"unlocked_until", timestamp(until)}, {"warnings", std::move(warnings)}};
}

} // namespace

void add_key_list_operations(operations& to, const rooms& in) {
  to.act({"DELETE", "/custos/v1/administrators/{name}/keys/{key}",
          "custos:Administrators.removeKey", privilege::manage_users,
          "Withdraws one key, and the tokens of its owner; the caller's own only with force=true"},
         [&in](call& c) { return remove_key(in, c); });
  const std::string policy = "/custos/v1/key-policy";
  to.read({"GET", policy, "", privilege::read_users, "The rules of the list of accepted keys"},
          [&in](call& c) { return show_key_policy(in, c); });
  to.act({"PATCH", policy, "custos:Administrators.setPolicy", privilege::manage_users,
          "Changes those of `closed`, `lapse_days` and `requires_code` that the body has"},
         protocol::read_key_policy_change,
         [&in](call& c, const protocol::key_policy_change& change) {
           return set_key_policy(in, c, change);
         });
  to.act({"POST", "/custos/v1/caller/unlock", "custos:Administrators.unlock", any_caller,
          "Unlocks the caller's key for 15 minutes with the `code` of a second factor"},
         read_unlock_code,
         [&in](call& c, const std::string& code) { return unlock_key(in, c, code); });
}

} // namespace custos::coordinator
