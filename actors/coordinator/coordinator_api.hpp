#pragma once
// The coordinator's HTTPS API: the vcenter/trusted-infrastructure contract under /api, and our own
// under /api/custos/v1. A passthrough: it holds no trust and no secret of its own; a private key
// that passes is sealed by a node before anything is stored.
//
// The way of a call: its row in the table of operations (api/operations.hpp), its caller, for what
// changes something a thread that may wait for the disk, the request as the row's function reads
// it, a task, the handler, the answer.
//
// Thread-safe after construction. Calls that may wait for the disk, and all that tasks do, run on
// the disk's threads (disk_port); everything else on a socket's thread, and behind the answers of
// members on an actor's: none of these may block.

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
  /// Asks members how they are and nodes for their verdicts, so that there are events of what
  /// changed.
  void poll_members() const;
  /// Starts to delete the versions of images that have been unused for long enough.
  void retire_images() const;

  /// Begins record_further_keys() for every cluster, unless the last round is still running.
  void complete_bindings() const;
  /// Starts to update the trusted clusters that follow the nodes of a trust authority.
  void follow_nodes() const;
  /// Starts to ask the nodes for an undated successor of the coordinator's client certificate, and
  /// calls back on the disk's threads.
  void renew_certificate(std::function<void(result<crypto::certificate>)> done) const;

private:
  later<void> run_binding_round() const;
  /// Who calls, if they may do this; what is refused is on record.
  [[nodiscard]] result<caller> admit(const http::request& request, const operation& found) const;
  /// The OpenAPI document.
  [[nodiscard]] http::response description() const;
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
  mutable std::atomic<bool> completes_bindings_ = false;
  mutable std::map<std::string, std::set<std::string>>
      hosts_with_all_keys_; ///< By cluster. The round owns it.
};

} // namespace custos::coordinator
