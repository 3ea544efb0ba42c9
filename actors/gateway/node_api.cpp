#include "actors/gateway/node_api.hpp"

#include "actors/audit/strangers.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "actors/gateway/serving/consumer.hpp"
#include "actors/gateway/serving/page_query.hpp"
#include "adapters/async/scope.hpp"
#include "adapters/http/origin.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/key_list.hpp"

#include <boost/algorithm/string/join.hpp>

namespace custos::gateway {

namespace {

/// "Custos-Revision: N": the caller has seen N. "Custos-Consistency: linearizable": everything that
/// was acknowledged before the request.
result<await_configuration> freshness_of(const http::request& request,
                                         bool linearizable_unless_told) {
  await_configuration out;
  const auto seen = request.header_value(revision_header);
  if (!seen.empty()) {
    const auto revision = number_in<std::uint64_t>(seen);
    if (!revision)
      return field_error(errc::invalid_argument, std::string(revision_header),
                         "expected a revision of the configuration");
    out.revision = *revision;
  }
  const auto wanted = request.header_value("Custos-Consistency");
  if (!wanted.empty() && wanted != "linearizable" && wanted != "local")
    return field_error(errc::invalid_argument, "Custos-Consistency",
                       "expected linearizable or local");
  out.linearizable = wanted.empty() ? linearizable_unless_told : wanted == "linearizable";
  return out;
}

/// Owns the request for as long as the handler runs.
later<void> serve_async(const async_handler& handler, const node_ports& ports, routed_request r,
                        http::responder respond) {
  auto answer = co_await handler(ports, r);
  respond(answer ? *std::move(answer) : http::problem(answer.failure()));
}

later<void> serve_after(await_configuration wanted, const node_ports& ports, const route& found,
                        routed_request r, http::responder respond) {
  const auto current = co_await ports.call<config_status>(wanted);
  if (current)
    found.handle(std::move(r), respond);
  else
    respond(http::problem(current.failure()));
}

} // namespace

node_api::node_api(node_ports ports)
    : ports_(std::move(ports)), peers_(ports_.anchors, ports_.left_keys) {
  add_attestation_routes();
  add_host_routes();
  add_host_boot_routes();
  add_token_key_routes();
  add_key_routes();
  add_key_register_routes();
  add_provider_admin_routes();
  add_consumer_routes();
  add_provider_secret_routes();
  add_certificate_routes(); // before the kinds of objects, of which "certificates" is none
  add_config_routes();
  add_cluster_routes();
  add_backup_routes();
  add_membership_routes();
  add_rekey_routes();
  add_key_list_routes();
  add_software_routes();
  add_well_known_routes();
  add_audit_reads(router_, "/audit/v1", ports_.audit_log, http::problem);
  add_audit_copy_routes();
  add_status_routes();
  add_access_routes();
}

route_handler node_api::served_async(async_handler h) const {
  return [this, h = std::move(h)](routed_request&& r, const http::responder& respond) {
    start_unguarded(serve_async(h, ports_, std::move(r), respond));
  };
}

void node_api::add_async(std::string method, std::string pattern, access who, std::string summary,
                         async_handler h, bool linearizable) {
  router_.add({std::move(method), std::move(pattern), who, std::move(summary),
               served_async(std::move(h)), linearizable});
}

void node_api::add_question(std::string pattern, std::string summary, async_handler h,
                            bool linearizable) {
  router_.add({"POST", std::move(pattern), access::administrator, std::move(summary),
               served_async(std::move(h)), linearizable, /*is_question=*/true});
}

void node_api::when_current(routed_request&& asked, const http::responder& respond,
                            const route& found) const {
  const auto wanted = freshness_of(asked.request, found.linearizable);
  if (!wanted)
    return respond(http::problem(wanted.failure()));
  if (wanted->revision == 0 && !wanted->linearizable)
    return found.handle(std::move(asked), respond);
  start_unguarded(serve_after(*wanted, ports_, found, std::move(asked), respond));
}

void node_api::refuse(const http::request& request, const std::string& who, const error& why,
                      const http::responder& respond) const {
  ports_.audit(refused_call(request, who, why));
  respond(http::problem(why));
}

/// A token counts only where consumers may ask; elsewhere it is as if it were not there.
result<principal> node_api::caller_of(const http::request& request, access needed) const {
  // A browser attaches its client certificate to the requests of any page.
  if (http::is_of_another_origin(request))
    return make_error(errc::forbidden, "a page of another origin cannot call a node's "
                                       "administration API; use the coordinator's console");
  const auto config = ports_.config->load();
  if (needed != access::consumer || request.header_value("Authorization").empty()) {
    auto known = peers_.principal_of(request.peer, *config, ports_.now());
    if (known)
      key_uses_.note(ports_, request.peer);
    return known;
  }
  CUSTOS_TRY(auto name, consumer_of(request, *config, ports_.now()));
  return principal{std::move(name), role::auditor};
}

bool node_api::is_locked(const crypto::certificate& peer) const {
  const auto config = ports_.config->load();
  if (!protocol::key_policy_of(*config).requires_code || peers_.is_left(peer, *config))
    return false;
  const auto* const key = protocol::listed_key(peer, *config);
  return peer.common_name() != protocol::coordinator_owner &&
         (key == nullptr || !protocol::is_unlocked_until(key->unlocked_until, ports_.now()));
}

result<void> node_api::check_scraper(const crypto::certificate& peer) const {
  if (proved_name(peer, ports_.anchors, ports_.now()) != peer.common_name())
    return {};
  CUSTOS_CHECK(protocol::check_accepted(peer, *ports_.config->load(), ports_.now()));
  key_uses_.note(ports_, peer);
  return {};
}

void node_api::handle(http::request&& request, const http::responder& respond) const {
  serve(std::move(request), respond, false);
}

later<void> node_api::serve_when_current(http::request request, http::responder respond) const {
  const await_configuration everything{.linearizable = true};
  const auto current = co_await ports_.call<config_status>(everything);
  if (current)
    co_return serve(std::move(request), respond, true);
  auto why = current.failure();
  why.message.insert(0, "this node does not accept the caller's key, and cannot ask whether the "
                        "others do: ");
  refuse(request, proved_name(request.peer, ports_.anchors, ports_.now()), why, respond);
}

void node_api::serve(http::request&& request, const http::responder& respond,
                     bool is_current) const {
  auto match = router_.find(request.method, request.path);
  if (match.found == nullptr) {
    if (match.allowed.empty())
      return respond(
          http::problem(no_such_object("", "there is no such resource; see /openapi.json")));
    const auto allowed = boost::algorithm::join(match.allowed, ", ");
    auto r = http::problem(make_error(errc::method_not_allowed, "expected one of " + allowed));
    r.headers.push_back({"Allow", allowed});
    return respond(std::move(r));
  }
  // Cluster status stays available even when this node is out of service.
  if (auto why = ports_.cluster->out_of_service();
      why && match.found->pattern != cluster_status_pattern)
    return respond(http::problem(*why));
  std::string who(audit::nobody);
  if (match.found->who != access::open) {
    const auto known = caller_of(request, match.found->who);
    if (!known && known.failure().reason == cause::key_not_listed && !is_current)
      return start_unguarded(serve_when_current(std::move(request), respond));
    if (!known)
      return refuse(request, proved_name(request.peer, ports_.anchors, ports_.now()),
                    known.failure(), respond);
    who = audit::actor_of_person(known->name);
    if (!may(known->may, match.found->who))
      return refuse(request, who,
                    make_error(errc::forbidden,
                               "expected the role " + std::string(to_string(match.found->who))),
                    respond);
  }
  routed_request routed{std::move(request), std::move(match.path), std::move(who)};
  if (match.found->pattern == "/cluster/v1/join") {
    const auto when_stored = after_record(routed, respond, ports_.open_changes);
    return match.found->handle(std::move(routed), when_stored);
  }
  // What hosts ask waits for nothing, and how the cluster stands is told as it is.
  if (match.found->who == access::open || match.found->pattern == cluster_status_pattern)
    return match.found->handle(std::move(routed), respond);
  if (!match.found->changes())
    return when_current(std::move(routed), respond, *match.found);
  routed.is_locked = is_locked(routed.request.peer);
  const auto when_stored =
      after_record(routed, respond, match.found->is_question ? nullptr : ports_.open_changes);
  routed.intends({record_of(routed, audit::interrupted_call_action,
                            routed.request.method + " " + routed.request.path)});
  const auto answer = recorded(routed, when_stored, ports_.audit, http::error_of);
  when_current(std::move(routed), answer, *match.found);
}

} // namespace custos::gateway
