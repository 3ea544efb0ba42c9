#pragma once
// The request that moves a replicated log, which nodes and coordinators both accept.

#include "adapters/json/json.hpp"
#include "messages/cluster.hpp"

namespace custos::gateway {

struct log_move_request {
  log_move move;
  bool only_checks = false;
};

/// Reads {"to": "etcd" or "embedded", "recover": bool, "check": bool}. Only "to" is required.
inline result<log_move_request> read_log_move(std::string_view body) {
  constexpr std::size_t body_bytes_max = 1024;
  CUSTOS_TRY(auto o, json::parse_object(body, body_bytes_max));
  CUSTOS_TRY(const auto to, o.string("to", body_bytes_max));
  CUSTOS_TRY(const auto recovers, o.optional_boolean("recover"));
  CUSTOS_TRY(const auto checks, o.optional_boolean("check"));
  CUSTOS_CHECK(o.finish());
  if (to != "etcd" && to != "embedded")
    return field_error(errc::invalid_argument, "/to", "expected etcd or embedded");
  return log_move_request{{to == "etcd", recovers.value_or(false)}, checks.value_or(false)};
}

} // namespace custos::gateway
