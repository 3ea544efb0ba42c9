#pragma once
// The operators' listener: /healthz (the process lives), /readyz (it can serve, with the
// configuration revision), /metrics. Plain HTTP on loopback; HTTPS, and not for everybody, where
// the options say who may read them (ops_access.hpp).

#include "adapters/http/http.hpp"
#include "messages/clock.hpp"
#include "runtime/program/last_backup.hpp"
#include "runtime/program/program.hpp"
#include "runtime/server/metrics.hpp"

#include <functional>
#include <memory>
#include <string>

namespace custos::runtime {

/// What a server of ours tells of its connections, the same words for every program.
void add_http_metrics(std::vector<metric_sample>& out, const http::server_counters& c);

/// The same of a certificate, and of backups.
void add_certificate_end(std::vector<metric_sample>& out, const std::string& kind,
                         const std::string& name, std::int64_t ends);
void add_last_backup(std::vector<metric_sample>& out, const std::string& of,
                     const last_backup& made);

struct readiness {
  bool ready = false;
  /// JSON object members for the answer, in order: {"configuration_revision", "7"}.
  std::vector<std::pair<std::string, std::string>> details;
};

/// Fails for a client certificate that the site has issued and withdrawn.
using withdrawal_check = std::function<result<void>(const crypto::certificate&)>;

/// `own` is shown where it is HTTPS. Empty if the options say "off". When somebody else has the
/// port that is the program's default, another one is taken, so that it starts all the same.
/// If --ops-client-ca names a CA that a rekey has replaced, the links in `site_chain_pem` lead to
/// the one that takes its place.
result<std::unique_ptr<http::server>>
start_ops_server(http::io_pool& pool, const common_options& options, const http::tls_identity& own,
                 const metrics& m, std::function<readiness()> ready,
                 withdrawal_check check_client = {}, const std::string& site_chain_pem = {});

} // namespace custos::runtime
