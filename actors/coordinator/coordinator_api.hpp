#pragma once
// The coordinator's HTTPS API: the vcenter/trusted-infrastructure contract under /api, and our own
// under /api/custos/v1. A passthrough: it holds no trust and no secret of its own; a private key
// that passes is sealed by a node before anything is stored.
//
// A call finds its row in the table of operations (api/operations.hpp) and its caller on a socket's
// thread. A read is served from there. A change goes to the coordinator actor, which reads the
// request, begins a task and runs the handler. This class is immutable after construction.

#include "actors/coordinator/rooms.hpp"

#include <mutex>
#include <string>

namespace custos::coordinator {

class coordinator_api {
public:
  explicit coordinator_api(coordinator_ports ports);
  coordinator_api(const coordinator_api&) = delete;
  coordinator_api& operator=(const coordinator_api&) = delete;
  void handle(http::request&& request, const http::responder& respond) const;
  [[nodiscard]] const gateway::router& routes() const { return routes_; }
  /// Runs again what a restart cut short. Once, before the first request is served.
  void resume() const;
  /// Returns what the handlers work with.
  [[nodiscard]] const rooms& context() const { return in_; }

private:
  /// Routes and serves a request. `has_asked_nodes` is true if they were asked about its key.
  void route(http::request&& request, const http::responder& respond, bool has_asked_nodes) const;
  /// Serves a request whose key may be newer than the coordinator's copy of the list.
  later<void> route_after_asking(http::request request, http::responder respond,
                                 error refusal) const;
  /// Who calls, if they may do this.
  [[nodiscard]] result<caller> admit(const http::request& request, const operation& found) const;
  /// Records and answers the refusal of a caller.
  void refuse(const http::request& request, const error& why, const http::responder& respond) const;
  /// The OpenAPI document.
  [[nodiscard]] http::response description() const;
  /// Queues the call for the actor, or refuses it if too many are waiting.
  void serve_on_actor(const operation& what, call c, const http::responder& respond) const;
  later<void> serve(const operation& what, call c, http::responder respond) const;
  /// Looks {cluster} up and reads the request.
  [[nodiscard]] result<work> read(const operation& what, call& c) const;
  later<void> run_as_task(const operation& what, call& c, const work& w,
                          const http::responder& respond) const;
  later<void> run_again(const operation& what, call c) const;
  void finish(const operation& what, const call& c, const result<reply>& ended) const;

  rooms in_;
  callers callers_;
  operations operations_;
  gateway::router routes_;
  mutable std::once_flag described_;
  mutable std::string description_;
};

} // namespace custos::coordinator
