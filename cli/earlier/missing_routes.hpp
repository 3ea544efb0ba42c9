#pragma once
// Copes with coordinators of earlier releases, which lack some routes and parameters.

#include "cli/session.hpp"

namespace custos::cli {

/// Returns an empty T instead of the error with which an earlier release answers a route that it
/// lacks. Use it only for a route that never answers "not found" itself.
template <class T>
result<T> or_empty_without_route(result<T> answer) {
  if (!answer && answer.failure().code == errc::not_found)
    return T();
  return answer;
}

/// Returns whether the coordinator knows dry runs. An earlier release would ignore the parameter
/// and make the change. Fails if the coordinator does not answer.
result<bool> has_dry_runs(session& s);

} // namespace custos::cli
