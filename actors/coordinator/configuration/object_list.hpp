#pragma once
// Configuration objects as the nodes of a trust authority cluster have them: lists of any length,
// put together page by page, and single objects by their name. However long a list is, one page of
// each node is in memory. A node is asked, not trusted to keep a form.

#include "actors/coordinator/api/contract.hpp"
#include "actors/coordinator/inventory/inventory.hpp"
#include "actors/coordinator/status/health.hpp"
#include "adapters/async/async.hpp"

#include <functional>
#include <string>
#include <vector>

namespace custos::coordinator {

/// Objects that a node is asked for at once; it gives fewer where they are large.
inline constexpr std::size_t objects_asked_for = 5000;

/// Calls every member; exactly one outcome each.
using member_caller = std::function<later<target_outcomes>(std::vector<member>, http::call)>;

struct kept_object {
  std::string name;
  std::string document; ///< canonical JSON, of the first node that has it
  findings details;     ///< which node differs and how; empty: all hold the same
};

/// How a list ended.
struct list_end {
  findings details;          ///< nodes that gave no answer, and why
  std::int64_t revision = 0; ///< the newest that a node told
  std::string next;          ///< the last object taken, if more follow it; empty: the list is whole
};

struct list_order {
  std::vector<member> nodes;                   ///< at least one
  std::string kind;                            ///< "endorsement-keys"
  std::string after = {};                      ///< only objects behind this name
  std::size_t objects_max = objects_asked_for; ///< asked for at once
  /// Takes the objects one by one, in the order of their names. False: this was the last one that
  /// is wanted. A list goes on for as long as nodes have something to say, so this bounds it.
  std::function<bool(kept_object)> each = {};
};
/// Fails when no node answers. An object that is there all the time is listed exactly once. A node
/// that gives no answer is not asked for later pages.
async<list_end> list_objects(member_caller call, list_order order);

/// One object, of what all nodes answered to GET /config/v1/KIND/NAME; errc::not_found, field
/// "name", if every node that answered is without it.
result<kept_object> one_of_all(const std::string& name, const target_outcomes& outcomes);

} // namespace custos::coordinator
