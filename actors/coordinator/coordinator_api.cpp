#include "actors/coordinator/coordinator_api.hpp"

#include "actors/audit/changes/logged_change.hpp"
#include "actors/audit/strangers.hpp"
#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/api/openapi.hpp"
#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/changes/indirect_effects.hpp"
#include "actors/coordinator/history/host_history.hpp"
#include "actors/coordinator/impact/followers.hpp"
#include "actors/coordinator/people/key_list_calls.hpp"
#include "actors/coordinator/tasks/task_objects.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "adapters/text/characters.hpp"
#include "messages/causes.hpp"
#include "messages/config_commands.hpp"

namespace custos::coordinator {

namespace {

constexpr std::uint32_t patience_ms_max = 60'000;

/// Names of the path that become part of paths at the nodes.
result<void> check_names(const operation& what, const gateway::path_values& path) {
  const auto is_of = [&what](const char* kind) {
    return what.path.find(kind) != std::string::npos;
  };
  const bool endorses =
      is_of("/ca-certificates/") || is_of("/tpm-cas/") || is_of("/endorsement-keys/");
  for (const auto& [name, value] : path) {
    bool fits = true;
    if (name == "host")
      fits = is_host_name(value);
    else if (name == "name" || name == "provider" || name == "version")
      fits = endorses ? is_endorsement_name(value) : is_object_name(value);
    if (!fits)
      return bad_object_name(name);
  }
  return {};
}

/// Returns the names in the path of a call, in their order: "prod/web-1".
std::string named_object(const operation& what, const call& c) {
  std::string out;
  for (auto at = what.path.find('{'); at != std::string::npos; at = what.path.find('{', at + 1)) {
    const auto name = what.path.substr(at + 1, what.path.find('}', at) - at - 1);
    out += (out.empty() ? "" : "/") + c.at(name);
  }
  return out;
}

/// Returns the object of a task without its cluster: the names in the path, or the name in a
/// request that creates something.
std::string requested_object(const operation& what, const call& c) {
  auto path = named_object(what, c);
  if (c.path.contains("cluster"))
    path.erase(0, c.at("cluster").size() + 1);
  return path.empty() ? created_object_in(c.request.body) : path;
}

void name_task(const rooms& in, const call& c, const std::string& object) {
  const auto saved = save_task_object(history_store(in).get(), c.run->id(), object);
  if (!saved)
    in.audit(
        audit_record{"coordinator", "", "custos:Tasks.name", c.run->id(), "", ""}.ended(saved));
}

bool wants_task(const http::request& r) {
  const auto found = r.query.find("vmw-task");
  return found != r.query.end() && found->second == "true";
}

/// Who looks at many members does not wait for the one that is away: ?patience-ms=1000.
result<std::chrono::milliseconds> patience_of(const http::request& r) {
  const auto given = r.query.find("patience-ms");
  if (given == r.query.end())
    return std::chrono::milliseconds(0);
  const auto ms = text::number_of<std::uint32_t>(given->second).value_or(0);
  if (ms == 0 || ms > patience_ms_max)
    return field_error(errc::invalid_argument, "patience-ms",
                       "expected 1 to " + std::to_string(patience_ms_max));
  return std::chrono::milliseconds(ms);
}

/// Returns false for sessions, and for the calls with which hosts only fetch something.
bool needs_lasting_record(const operation& what) {
  return !what.name.empty() && what.name != "custos:Hosts.configure" &&
         audit::is_change("", {"", "", what.name, "", "ok", ""});
}

/// Returns whether the call needs a second factor on a site that requires one for backups and for
/// changes of access.
bool is_guarded_by_code(const operation& what) {
  return what.changes() && what.needed.how == requirement::kind::privileged &&
         (what.needed.what == privilege::manage_users || what.needed.what == privilege::back_up);
}

bool is_task(const operation& what, const http::request& r) {
  if (what.only_reads())
    return !what.name.empty() && wants_task(r);
  return what.does != effect::acts;
}

async<reply> done(result<work> w, call& c) {
  CUSTOS_CO_CHECK(w);
  co_return co_await (*w)(c);
}

http::response answer_of(result<reply>&& ended, unsigned status) {
  return ended ? (*std::move(ended)).answer(status) : contract_error(ended.failure());
}

} // namespace

operations all_operations(const rooms& in) {
  operations out;
  for (auto* const add : {add_session_operations,
                          add_user_operations,
                          add_password_login_operations,
                          add_own_account_operations,
                          add_invitation_operations,
                          add_sign_in_operations,
                          add_role_operations,
                          add_task_operations,
                          add_audit_operations,
                          add_backup_operations,
                          add_coordinator_operations,
                          add_rekey_operations,
                          add_inventory_operations,
                          add_host_join_operations,
                          add_join_token_operations,
                          add_following_operations,
                          add_service_operations,
                          add_trusted_cluster_operations,
                          add_applied_config_operations,
                          add_tpm_operations,
                          add_authority_cluster_operations,
                          add_authority_host_operations,
                          add_principal_operations,
                          add_configuration_operations,
                          add_software_operations,
                          add_endorsement_operations,
                          add_attestation_settings_operations,
                          add_denial_operations,
                          add_image_operations,
                          add_esx_image_operations,
                          add_attested_host_operations,
                          add_token_key_operations,
                          add_provider_operations,
                          add_primary_key_operations,
                          add_client_certificate_operations,
                          add_provider_trust_operations,
                          add_host_group_operations,
                          add_key_owner_operations,
                          add_overview_operations,
                          add_administrator_operations,
                          add_key_list_operations,
                          add_host_life_operations,
                          add_undo_operations,
                          add_certificate_operations,
                          add_vcenter_inventory_operations})
    add(out, in);
  guard_indirect_effects(out, in);
  return out;
}

coordinator_api::coordinator_api(coordinator_ports ports)
    : in_(std::move(ports)), callers_(in_.anchors, in_.principals, in_.access),
      operations_(all_operations(in_)), routes_(operations_.router()) {}

result<caller> coordinator_api::admit(const http::request& request, const operation& found) const {
  if (found.needed.how == requirement::kind::nothing)
    return caller{std::string(audit::nobody), {}};
  auto known = callers_.who(request, in_.now());
  if (known && request.peer && in_.access.certified &&
      request.header_value(session_header).empty() && request.header_value("Authorization").empty())
    in_.access.certified->note_certificate(known->name, request.peer.not_after());
  CUSTOS_CHECK(known);
  if (auto refusal = refusal_of(*known, found.needed))
    return *std::move(refusal);
  if (is_guarded_by_code(found) && !known->gave_code && requires_code(in_))
    return protocol::needs_code();
  return known;
}

void coordinator_api::refuse(const http::request& request, const error& why,
                             const http::responder& respond) const {
  const auto known = callers_.who(request, in_.now());
  auto name = known ? known->name : gateway::proved_name(request.peer, in_.anchors, in_.now());
  auto record = gateway::refused_call(request, std::move(name), why);
  // vapi/json_rpc.cpp checks the caller of a large call in this way.
  if (request.path == "/api/custos/v1/caller" && request.query.contains("for")) {
    record.action = "http.POST";
    record.object = "/api";
  }
  in_.audit(std::move(record));
  respond(contract_error(why));
}

void coordinator_api::handle(http::request&& request, const http::responder& respond) const {
  route(std::move(request), respond, false);
}

later<void> coordinator_api::route_after_asking(http::request request, http::responder respond,
                                                error refusal) const {
  const auto read = co_await read_key_lists(in_);
  if (read || in_.access.keys->check(request.peer, in_.now()) ||
      in_.access.keys->vouch_for(request.peer))
    co_return route(std::move(request), respond, true);
  refusal.message += ". The nodes may know better, but cannot be asked: " + read.failure().message;
  refuse(request, refusal, respond);
}

void coordinator_api::route(http::request&& request, const http::responder& respond,
                            bool has_asked_nodes) const {
  if (request.path == "/openapi.json" && request.method == "GET") // no operation, and no secret
    return respond(description());
  auto match = operations_.find(routes_, request);
  if (!match)
    return respond(contract_error(match.failure()));
  const auto& what = *match->found;
  auto known = admit(request, what);
  if (!known && known.failure().reason == cause::key_not_listed && !has_asked_nodes)
    return start_reading(in_, route_after_asking(std::move(request), respond, known.failure()));
  if (!known)
    return refuse(request, known.failure(), respond);
  call c;
  c.request = std::move(request);
  c.path = std::move(match->path);
  c.principal = known->name;
  c.may = known->may;
  c.is_locked = what.changes() && !known->gave_code && requires_code(in_);
  const bool is_open = what.needed.how == requirement::kind::nothing;
  c.about = {is_open ? c.principal : audit::actor_of_person(c.principal),
             c.request.remote,
             "http." + c.request.method,
             c.request.path,
             {},
             {}};
  auto fits = match->wrong_action ? result<void>(*std::move(match->wrong_action))
                                  : check_names(what, c.path);
  if (!fits) {
    if (what.changes())
      in_.audit(c.about.ended(fits));
    return respond(contract_error(fits.failure()));
  }
  const bool is_stored_task = is_task(what, c.request) && wants_task(c.request);
  if (what.changes() && !is_stored_task && needs_lasting_record(what)) {
    const auto when_stored = gateway::after_record(c, respond, in_.open_changes);
    return serve_on_actor(what, std::move(c), when_stored);
  }
  if (what.changes() || what.does == effect::consults || is_stored_task)
    return serve_on_actor(what, std::move(c), respond);
  start(serve(what, std::move(c), respond));
}

void coordinator_api::serve_on_actor(const operation& what, call c,
                                     const http::responder& respond) const {
  const auto kept = std::make_shared<call>(std::move(c));
  if (in_.actor.begin(
          [this, &what, kept, respond] { start(serve(what, std::move(*kept), respond)); }))
    return;
  const result<void> refused = actor_is_full();
  if (what.changes())
    in_.audit(kept->about.ended(refused));
  respond(contract_error(refused.failure()));
}

result<work> coordinator_api::read(const operation& what, call& c) const {
  if (!what.changes()) {
    CUSTOS_TRY(c.patience, patience_of(c.request));
  }
  if (what.path.find("/trust-authority-clusters/{cluster}/") != std::string::npos) {
    CUSTOS_TRY(c.nodes, in_.authorities.nodes_of(c.at("cluster")));
    c.nodes.wait_at_most(c.patience);
  }
  return what.read(c);
}

later<void> coordinator_api::serve(const operation& what, call c, http::responder respond) const {
  const bool task = is_task(what, c.request);
  const auto by_handler = std::make_shared<std::atomic<bool>>(false);
  c.recorded_by_handler = by_handler;
  auto w = read(what, c);
  if (w && what.guard) {
    const auto allowed = co_await what.guard(c);
    if (!allowed)
      w = allowed.failure();
  }
  if (what.does == effect::secretly)
    c.request.body.clear();
  if (w && task)
    co_return co_await run_as_task(what, c, *w, respond);
  if (w && !what.name.empty()) {
    c.about.action = what.name;
    c.about.object = named_object(what, c);
    c.intends({c.about});
  }
  auto ended = co_await done(std::move(w), c);
  if (what.changes() && !*by_handler)
    in_.audit(c.about.ended(ended));
  respond(answer_of(std::move(ended), what.status));
}

later<void> coordinator_api::run_as_task(const operation& what, call& c, const work& w,
                                         const http::responder& respond) const {
  task t;
  t.operation = what.name;
  t.cluster = what.excludes_others ? c.at("cluster") : std::string();
  t.user = c.principal;
  t.kind = what.does == effect::changes    ? task_kind::change
           : what.does == effect::secretly ? task_kind::secret
                                           : task_kind::read;
  const bool answers = !wants_task(c.request);
  const bool reads = !what.changes();
  if (!reads)
    keep_consent_in_query(c.request);
  auto begun = answers && reads ? in_.tasks->begin_reading(t) : in_.tasks->begin(t, c.request);
  if (!begun) {
    if (!reads)
      in_.audit(c.about.ended(begun));
    co_return respond(contract_error(begun.failure()));
  }
  c.run = *std::move(begun);
  c.describe_change = nullptr; // The task is stored, and finish() covers its end.
  begin_change(c, what.name, named_object(what, c));
  c.nodes.work_for(c.run);
  c.about.action = what.name;
  c.about.object = named_object(what, c);
  c.describe("task " + c.run->id()); // nodes name it in their logs
  if (!reads)
    name_task(in_, c, requested_object(what, c));
  if (const auto known = in_.tasks->find_running(c.run->id()))
    in_.events->task_changed(*known);
  if (!answers)
    respond(reply(c.run->id()).answer(202));
  auto ended = co_await w(c);
  if (!reads && ended) // The caller's next step may reach any node.
    co_await await_followers(in_, c.nodes.all());
  // A read whose caller is waiting runs beside the actor, and does not wait for the disk.
  if (!reads || !answers) {
    finish(what, c, ended);
  } else if (!in_.actor.begin([this, &what, c, ended] { finish(what, c, ended); })) {
    in_.tasks->forget(*c.run);
  }
  if (answers)
    respond(with_change(answer_of(std::move(ended), what.status), c.run->change()));
}

void coordinator_api::finish(const operation& what, const call& c,
                             const result<reply>& ended) const {
  const auto outcome = ended ? result<std::string>(ended->body()) : ended.failure();
  // An imported image gets its name from the file.
  if (outcome && what.action.starts_with("import"))
    name_task(in_, c, created_object_in(*outcome));
  // An unfinished task runs again after a crash, so only its end can be without a record.
  const auto open = what.changes() ? in_.open_changes : nullptr;
  const auto number = open ? open->next_number() : 0;
  if (open)
    open->describe(number, {c.about.ended(ended)});
  const auto told = in_.tasks->end(*c.run, outcome, c.targets);
  if (told && !*told) { // The task runs again after the next start.
    if (open)
      open->describe(number, {});
    return;
  }
  if (told)
    in_.events->task_changed(**told);
  if (what.changes())
    in_.audit(c.about.ended(ended));
  if (!told) {
    auto record = c.about.ended(told);
    record.detail = "the end of task " + c.run->id() +
                    " could not be stored, it will be run again: " + told.failure().message;
    in_.audit(std::move(record));
  }
  if (open)
    open->finish(number, [] {});
}

void coordinator_api::resume() const {
  for (auto& one : in_.tasks->take_unfinished()) {
    auto match = operations_.find(routes_, one.request);
    if (!match || match->wrong_action) {
      const auto gone = no_such_object("", "there is no such operation any more");
      static_cast<void>(in_.tasks->end(*one.run, gone, {}));
      continue;
    }
    call c;
    c.request = std::move(one.request);
    c.path = std::move(match->path);
    c.principal = one.user;
    c.run = one.run;
    c.about = {
        c.principal, c.request.remote, match->found->name, named_object(*match->found, c), {}, {}};
    c.describe("task " + c.run->id());
    start_on_actor(in_, run_again(*match->found, std::move(c)));
  }
}

later<void> coordinator_api::run_again(const operation& what, call c) const {
  begin_change(c, what.name, named_object(what, c));
  auto w = read(what, c);
  c.run->take_up();
  c.nodes.work_for(c.run);
  if (const auto known = in_.tasks->find_running(c.run->id()))
    in_.events->task_changed(*known);
  const auto ended = co_await done(std::move(w), c);
  finish(what, c, ended);
}

http::response coordinator_api::description() const {
  // The same for everybody, and for as long as the process lives.
  std::call_once(described_, [this] {
    description_ = openapi_document(routes_, contract_text(), &operations_);
  });
  http::response r;
  r.body = description_;
  return r;
}

} // namespace custos::coordinator
