#pragma once

#include "actors/coordinator/ports.hpp"

namespace custos::coordinator {

/// Returns a call that a node answers only when it has every change that its cluster has committed.
inline http::call linearizable_status() {
  http::call out("GET", "/config/v1/status");
  out.headers.push_back({"Custos-Consistency", "linearizable"});
  return out;
}

} // namespace custos::coordinator
