#include "actors/gateway/routes/provider_report.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

namespace {

namespace bj = boost::json;

/// Trust, health, and what requests met; what is not known yet is left out.
bj::object server_json(const key_server_status& s) {
  bj::object out{{"server", s.server},
                 {"health", s.health},
                 {"client_trust_server", s.client_trust_server},
                 {"server_trust_client", s.server_trust_client},
                 {"protocol_version", s.protocol_version},
                 {"detail", s.detail}};
  if (!s.circuit.empty()) {
    out["circuit"] = s.circuit;
    out["requests"] = s.requests;
    out["failures"] = s.failures;
  }
  if (s.latency_p50_us > 0)
    out["latency_us"] = bj::object{{"p50", s.latency_p50_us}, {"p95", s.latency_p95_us}};
  if (!s.last_error.empty())
    out["last_error"] = bj::object{{"detail", s.last_error}, {"time", s.last_error_time}};
  return out;
}

bj::array servers_json(const std::vector<key_server_status>& servers) {
  bj::array out;
  for (const auto& s : servers)
    out.push_back(server_json(s));
  return out;
}

} // namespace

bj::object json_of(const provider_status_report& report) {
  bj::object out{{"provider", report.provider},
                 {"health", report.health},
                 {"primary_key_state", report.primary_key_state},
                 {"servers", servers_json(report.servers)}};
  if (!report.mode.empty())
    out["mode"] = report.mode;
  if (!report.mode.empty() || !report.mode_reason.empty())
    out["mode_reason"] = report.mode_reason;
  if (!report.client_certificate.empty())
    out["client_certificate"] = report.client_certificate;
  if (!report.next_servers.empty())
    out["next_client_certificate"] = bj::object{{"servers", servers_json(report.next_servers)}};
  if (!report.rotation.empty()) {
    out["rotation"] = report.rotation;
    out["rotation_awaits_backup"] = report.rotation_awaits_backup;
  }
  return out;
}

} // namespace custos::gateway
