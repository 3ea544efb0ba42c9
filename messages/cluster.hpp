#pragma once
// What the ConfigStore is told and asked as one replica among others.

#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace custos::cluster {
class config_state;
}

namespace custos {

/// A frame of a peer that the link has authenticated. The receipt is held until it was handled: so
/// long the peer may send only so much more.
struct link_frame {
  std::string peer;
  bytes octets;
  std::shared_ptr<void> receipt;
};

/// Work that was done elsewhere comes back to the actor it belongs to.
struct posted_work {
  std::shared_ptr<std::function<void()>> run;
};

/// The whole state at one moment, for backups.
struct get_config_state {};
struct held_config_state {
  std::shared_ptr<const cluster::config_state> state;
};

/// Waits until the state here has this revision; `linearizable`: and everything that any node
/// acknowledged before the question. errc::unavailable when that takes too long.
struct await_configuration {
  std::uint64_t revision = 0;
  bool linearizable = false;
};

/// Numbers travel: append only.
enum class membership_action : std::uint8_t {
  add = 1, ///< as standby; it votes when it has caught up and the number of voters stays odd
  replace, ///< the same, in place of the node of that name, if there is one
  remove,
  update, ///< a node says of itself where it is and what certificates it has
};
/// Answered when the change is committed. errc::already_exists, errc::not_found,
/// errc::invalid_argument, errc::unavailable.
struct change_membership {
  membership_action action = membership_action::add;
  std::string info; ///< cluster/replica/member_info.hpp
};
struct membership_changed {
  std::uint64_t id = 0; ///< of the node's replica; 0: it is gone
  bytes members;        ///< cluster/replica/wire.hpp
};

/// Asks the leader to hand over to this node.
struct transfer_leadership {
  std::string to;
};

/// Asks to keep the replicated log in etcd, or in the members themselves again. It is answered when
/// the move has begun.
struct log_move {
  bool to_etcd = false;
  /// Continues from this member's copy, because etcd has failed for good or was restored.
  bool recovers = false;
};

struct get_cluster_status {};
/// One member as a node sees it.
struct cluster_member_status {
  std::uint64_t id = 0;
  std::string node;
  std::string role;    ///< "leader", "voter", "standby"
  std::string address; ///< of its link
  std::string url;     ///< of its HTTPS API; empty: it has not said
  std::string link;    ///< "up", "dialling", "waiting"; "self"
  std::string problem; ///< why the link is not up, or what is wrong with its state; may be empty
  std::optional<std::uint64_t> heard_ms_ago;
  std::uint64_t applied = 0; ///< index of the log
  std::uint64_t lag = 0;     ///< entries behind what this node knows to be committed
  std::uint64_t revision = 0;
  std::string version;
  std::uint32_t common_version_newest = 1; ///< the cluster's could rise so far for this member
  /// Of this node's clock; none: it does not say, or is this node.
  std::optional<std::int64_t> clock_ahead_ms;
  std::int64_t certificate_expires = 0; ///< unix seconds; of its link, 0: not known
};
struct cluster_status {
  std::string cluster_id;
  std::string cluster_name;
  std::string node;
  std::uint64_t id = 0;
  std::string role;   ///< "leader", "voter", "standby", "removed", "out of service"
  std::string leader; ///< empty: none that this node follows
  std::uint64_t term = 0;
  std::uint64_t committed = 0;
  std::uint64_t applied = 0;
  std::uint64_t revision = 0;
  std::string fingerprint;
  std::string state_hash;
  std::string version;
  std::uint32_t common_version =
      1;               ///< what all members can read (cluster/config/common_version.hpp)
  std::string problem; ///< why it is out of service; empty: it is in service
  std::vector<cluster_member_status> members;
  std::uint64_t log_era = 0; ///< This counts the log's moves. It is odd while the log is in etcd.
  std::string log_problem = {}; ///< This is empty unless etcd fails or is refused.
};

} // namespace custos
