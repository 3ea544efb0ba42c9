#pragma once
// What the coordinator needs from its process (composed in runtime/).

#include "actors/audit/open_changes.hpp"
#include "actors/coordinator/events/event_watch.hpp"
#include "actors/coordinator/hosts/host_tokens.hpp"
#include "actors/coordinator/inventory/inventory.hpp"
#include "actors/coordinator/people/callers.hpp"
#include "actors/coordinator/people/factor_seals.hpp"
#include "actors/coordinator/servers/own_principal.hpp"
#include "actors/coordinator/tasks/task_book.hpp"
#include "actors/gateway/serving/audit_routes.hpp"
#include "adapters/async/async.hpp"
#include "messages/clock.hpp"
#include "messages/local.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace custos::coordinator {

class coordinator_group;
class finding_board;

/// One call to many members: to each the same, so there is one of it.
struct fan_out_order {
  std::vector<member> to;
  std::shared_ptr<const http::call> call;  ///< its url is the path at the member
  bool insists = false;                    ///< members that do not answer are tried again
  std::chrono::milliseconds patience{0};   ///< with each of them; 0: as configured
  std::chrono::milliseconds extra_time{0}; ///< Added to the configured time of each member.
  task_ptr run;                            ///< may be null
  std::function<void(const target_outcome&)> settled; ///< each outcome as it comes
};

/// What a file of a base image holds, as the nodes keep it.
struct image_document {
  std::string name;
  std::string version;
  std::string document; ///< of base-images/{name}
};

using job = std::function<void()>;

/// The way to the coordinator actor, the only one that changes anything or waits for the disk.
/// Routes do not use it; see actor_calls.hpp. The defaults suit a program with a single thread.
struct actor_port {
  /// Queues a caller's job. Returns false if too many are waiting.
  std::function<bool(job)> begin = [](const job& work) {
    work();
    return true;
  };
  /// Queues the next part of work that has begun. It is never refused.
  std::function<void(job)> resume = [](const job& work) { work(); };
  /// Returns whether the caller runs on the actor.
  std::function<bool()> is_current = [] { return true; };
};

struct coordinator_ports {
  std::shared_ptr<inventory> known;
  /// Calls every member; `done` gets exactly one outcome each.
  std::function<void(fan_out_order, std::function<void(target_outcomes)> done)> fan_out;
  /// Returns the address from which the outbound host with this certificate last connected.
  std::function<std::optional<std::string>(std::string_view certificate)> outbound_address;
  /// A backup of this coordinator (cluster/backup), sealed for public keys on P-256.
  std::function<void(std::vector<crypto::key>, bool with_principal,
                     std::function<void(result<std::string>)>)>
      make_backup;
  /// Returns a text that changes with each change that a backup should have.
  std::function<std::string()> backup_mark = [] { return std::string(); };
  factor_seals seals; ///< They also seal the credentials of the backups' destination.
  /// Counts a backup of this coordinator as of now, and as read back if `is_stored` is set.
  std::function<void(bool is_stored)> count_backup = [](bool) {};
  /// Reads a file of a base image (docs/reference/formats.md).
  std::function<result<image_document>(byte_view file)> read_image;
  std::function<void(audit_record)> audit;
  std::shared_ptr<audit::open_changes> open_changes; ///< If it is null, answers do not wait.
  gateway::audit_source audit_log;
  std::shared_ptr<event_watch> events;
  std::shared_ptr<finding_board> judged; ///< This is null if nothing exports metrics.
  std::function<config_ptr()>
      principals; ///< who may call, as a snapshot that holds principals only
  std::vector<crypto::certificate> anchors;
  access_control access; ///< whoever calls without a certificate
  std::shared_ptr<const own_principal> own;
  clock_source now;
  std::shared_ptr<host_joining> joining; ///< of hosts by themselves
  std::shared_ptr<task_book> tasks;
  actor_port actor;
  /// Runs a part of a read on a thread that may compute for long, but never waits for the disk.
  std::function<void(job)> resume_read = [](const job& work) { work(); };
  /// Queues a job that waits for the other coordinators. Returns false if too many are waiting.
  std::function<bool(job)> begin_in_group = actor_port().begin;
  crypto::certificate server_certificate;    ///< as callers see it
  crypto::certificate client_certificate;    ///< as nodes and hosts see it
  std::vector<crypto::certificate> ca_links; ///< Those that follow it in its chain, newest first.
  /// Every server certificate that has signed this coordinator's audit log.
  std::vector<crypto::certificate> audit_signers;
  coordinator_group* group = nullptr; ///< This is null if the API runs outside a coordinator.
};

} // namespace custos::coordinator
