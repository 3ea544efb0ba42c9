// Routes that show and change the group of coordinators.

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/earlier/dated_certificates.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"
#include "actors/coordinator/servers/coordinator_keys.hpp"
#include "actors/gateway/serving/log_move.hpp"
#include "adapters/text/strings.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "messages/protocol/coordinator_list.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

result<coordinator_group*> group_of(const rooms& in) {
  if (in.group == nullptr)
    return make_error(errc::not_found, "this needs a running coordinator");
  return in.group;
}

async<reply> show_coordinators(const rooms& in) {
  CUSTOS_CO_TRY(const auto* const group, group_of(in));
  const auto status = group->status();
  protocol::coordinator_list out;
  for (const auto& one : status.coordinators)
    out.coordinators.push_back({one.name, one.url, one.is_active, one.votes, one.answers});
  out.log = status.uses_etcd ? "etcd" : "embedded";
  out.log_problem = status.problem;
  co_return protocol::encode(out);
}

async<reply> prove_identity(const rooms& in) {
  CUSTOS_CO_TRY(const auto* const group, group_of(in));
  CUSTOS_CO_TRY(auto proof, group->identity_proof());
  co_return reply::json(std::move(proof));
}

std::optional<group_coordinator> coordinator_named(const group_status& group,
                                                   std::string_view name) {
  const auto found = std::ranges::find(group.coordinators, name, &group_coordinator::name);
  return found == group.coordinators.end() ? std::nullopt : std::optional(*found);
}

result<std::string> admit_coordinator(const rooms& in, call& c) {
  CUSTOS_TRY(auto body, json::parse_object(c.request.body, body_bytes_max));
  CUSTOS_TRY(auto* const group, group_of(in));
  c.about.actor = c.request.peer.common_name();
  CUSTOS_TRY(const auto name, body.string("name", name_bytes_max));
  CUSTOS_TRY(const auto url, body.string("url", url_bytes_max));
  CUSTOS_TRY(const auto port, body.integer("link_port", 1, UINT16_MAX));
  CUSTOS_CHECK(body.finish());
  if (!is_object_name(name))
    return bad_object_name("/name");
  if (const auto parsed = http::parse_url(url);
      !parsed || parsed->scheme != "https" || parsed->path != "/" || url.find(',') != url.npos)
    return field_error(errc::invalid_argument, "/url", "expected https://host:port");
  c.about.object = name;
  c.describe(url);
  return group->admit(name, url, static_cast<std::uint16_t>(port),
                      protocol::key_id_of(c.request.peer));
}

async<reply> join_group(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto* const group, group_of(in));
  CUSTOS_CO_CHECK(co_await check_joining_key(in, c));
  // If the other servers are lost next, the new coordinator has to know the node of its own server.
  constexpr std::chrono::milliseconds node_patience{1000};
  for (const auto& cluster : in.authorities.ids())
    co_await in.authorities.look_at(nullptr, cluster, node_patience);
  const auto before = group->status();
  const auto admit = [&] { return admit_coordinator(in, c); };
  CUSTOS_CO_TRY(auto welcome, co_await change_group(in, admit));
  // A coordinator that joins under the name of a lost one replaces it.
  const auto replaced = coordinator_named(before, c.about.object);
  if (replaced && replaced->key_id != protocol::key_id_of(c.request.peer)) {
    CUSTOS_CO_TRY(const auto warnings, co_await withdraw_coordinator(in, c, *replaced));
    c.note_change("remains", nullptr,
                  warnings.empty() ? bj::value() : bj::string(text::joined(warnings, "; ")));
  }
  co_return reply::json(std::move(welcome));
}

async<reply> remove_coordinator(const rooms& in, call& c) {
  CUSTOS_CO_TRY(auto* const group, group_of(in));
  const auto leaving = coordinator_named(group->status(), c.at("name"));
  if (leaving && !leaving->is_active)
    CUSTOS_CO_CHECK(require_consent(
        c,
        "The removal of the coordinator " + leaving->name +
            " cannot be undone, and ends its key and the logins that were made for its server."));
  // The group may refuse to lose a member that answers. Any other loses its key first, so that an
  // interrupted call can be repeated.
  const bool may_be_refused = !leaving || leaving->answers;
  const auto remove = [&] { return group->remove(c.at("name")); };
  if (may_be_refused)
    CUSTOS_CO_CHECK(co_await change_group(in, remove));
  CUSTOS_CO_TRY(const auto warnings,
                co_await withdraw_coordinator(in, c, leaving.value_or(group_coordinator())));
  if (!may_be_refused)
    CUSTOS_CO_CHECK(co_await change_group(in, remove));
  co_return c.reports(warnings);
}

async<> move_group_log(const rooms& in, call& c, gateway::log_move_request asked) {
  if (asked.only_checks || asked.move.recovers)
    co_return make_error(errc::invalid_argument, "only nodes accept check and recover");
  CUSTOS_CO_TRY(auto* const group, group_of(in));
  c.about.object = asked.move.to_etcd ? "etcd" : "embedded";
  const auto move = [&] { return group->move_log(asked.move.to_etcd); };
  co_return co_await change_group(in, move);
}

} // namespace

void add_coordinator_operations(operations& to, const rooms& in) {
  const std::string path = "/custos/v1/coordinators";
  to.read({"GET", path, "", privilege::read_inventory,
           "Lists the coordinators of the group, and where their log is stored"},
          [&in](call&) { return show_coordinators(in); });
  to.read({"GET", "/custos/v1/coordinator-identity", "", judges_callers,
           "The server certificate's fingerprint, signed with the coordinator's client key"},
          [&in](call&) { return prove_identity(in); });
  to.act({"POST", path, "custos:Coordinators.join", judges_callers,
          "Adds a coordinator; the caller needs a client certificate like the coordinator's own",
          201},
         [&in](call& c) { return join_group(in, c); });
  to.act({"DELETE", path + "/{name}", "custos:Coordinators.delete", privilege::manage_users,
          "Removes a coordinator from the group, and withdraws its key; ?report=true returns "
          "warnings"},
         [&in](call& c) { return remove_coordinator(in, c); });
  to.act({"DELETE", "/custos/v1/old-coordinator-keys", "custos:Coordinators.withdrawOldKeys",
          privilege::manage_users,
          "Withdraws the dated certificates of coordinators that are not in the group"},
         [&in](call& c) { return withdraw_old_keys(in, c); });
  to.act({"DELETE", "/custos/v1/lost-servers", "custos:Coordinators.withdrawLost", judges_callers,
          "Withdraws the keys of servers that are not in the group; the caller needs the key of a "
          "coordinator"},
         [&in](call& c) { return withdraw_lost_servers(in, c); });
  to.act({"POST", "/custos/v1/local-logins", "custos:Administrators.logInLocally", judges_callers,
          "Issues a login for root on a server; the caller needs the key of its coordinator", 201},
         [&in](call& c) { return log_in_locally(in, c); });
  to.act({"POST", "/custos/v1/coordinator-log", "custos:Coordinators.moveLog",
          privilege::manage_users, "Moves the coordinators' log to etcd, or back"},
         gateway::read_log_move, [&in](call& c, const gateway::log_move_request& asked) {
           return move_group_log(in, c, asked);
         });
}

} // namespace custos::coordinator
