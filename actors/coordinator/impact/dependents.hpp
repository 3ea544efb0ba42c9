#pragma once
// Answers the dry runs of single routes from the prediction.

#include "actors/coordinator/servers/cluster_nodes.hpp"

namespace custos::coordinator {

/// The words for hosts that depend on something: "runs web 12.8", "run web 12.8".
struct dependence {
  std::string one, many;
  std::string then; ///< The consequence: "Without it they get no keys."
};

/// Returns {"hosts":7,"examples":["web-1"],"known":true,"why":"7 hosts run web 12.8 (web-1, …). …"}
/// with at most five examples. `why` is empty if the write is known to affect nobody.
async<boost::json::object> dependents_of(const cluster_nodes& nodes,
                                         const protocol::config_write& write,
                                         const dependence& what);

} // namespace custos::coordinator
