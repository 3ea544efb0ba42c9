#pragma once
// The wire conventions of the vcenter/trusted-infrastructure contract: error structures, tasks,
// small shared structures. Pure.

#include "actors/coordinator/api/documents.hpp"
#include "adapters/http/http.hpp"
#include "messages/error.hpp"

#include <boost/json/fwd.hpp>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

/// The contract's error structure: {"error_type", "messages":[{"id","default_message","args"}]}
/// with its HTTP status.
http::response contract_error(const error& e);
/// The answer of an operation that went well.
http::response json_body(const boost::json::value& v, unsigned status = 200);
/// "ALREADY_EXISTS", "INVALID_ARGUMENT", "NOT_FOUND", ...
std::string_view error_type_of(errc code);

/// ti:NetworkAddress; a port that is not said is 443.
struct network_address {
  std::string hostname;
  std::uint16_t port = 443;

  auto operator<=>(const network_address&) const = default;
};

/// What became of a call at one node or host.
struct target_outcome {
  std::string target; ///< id of the node or host
  bool ok = false;
  unsigned status = 0; ///< HTTP status; 0 when there was no answer
  std::string body;    ///< the answer
  std::string message; ///< why not, for people
};
using target_outcomes = std::vector<target_outcome>;
/// The answer as an object; nothing if there was no good one.
std::optional<boost::json::object> answered_object(const target_outcome& o,
                                                   std::size_t bytes_max = node_answer_bytes_max);

/// One error for a fan-out of which not every part succeeded; empty when all did. The first refusal
/// decides kind and field, before targets that did not answer; the message names targets that
/// failed, of many the first.
std::optional<error> failure_of(const target_outcomes& outcomes);

enum class task_kind : std::uint8_t {
  change, ///< one at a time in a cluster, audited, run again after a restart
  /// A change whose request or result holds a secret: neither is ever stored, so that after a
  /// restart the task has failed.
  secret,
  read, ///< runs beside others, is not audited
};

enum class task_state : std::uint8_t {
  pending, ///< begun before a restart, and not yet again
  running,
  blocked, ///< waits only for members that do not answer, and are tried again
  succeeded,
  failed
};
std::string_view to_string(task_state s);

/// Answers of members that were expected so far, and that came; both only grow.
struct task_progress {
  std::uint64_t total = 0;
  std::uint64_t completed = 0;
};

struct task {
  std::string id;
  std::string operation; ///< "ti.tac.kms:Providers.create"
  std::string cluster;
  std::string user;
  task_kind kind = task_kind::change;
  task_state state = task_state::pending;
  std::int64_t started = 0;  ///< unix seconds
  std::int64_t finished = 0; ///< unix seconds, 0 while running
  task_progress progress;
  std::string result; ///< JSON of the result
  std::optional<error> failure;
  target_outcomes targets; ///< ours, in addition: a result per host, without its answer
};
/// Neither succeeded nor failed yet.
bool is_open(const task& t);
/// As GET /api/cis/tasks/{id} answers; "custos_targets" in addition: targets_json().
boost::json::object task_json(const task& t);
boost::json::array targets_json(const target_outcomes& targets);

} // namespace custos::coordinator
