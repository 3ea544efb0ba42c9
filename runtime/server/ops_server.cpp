#include "runtime/server/ops_server.hpp"

#include "runtime/program/log.hpp"
#include "runtime/server/ops_access.hpp"

#include <boost/json.hpp>

namespace custos::runtime {

namespace {

http::response answer(const http::request& request, const metrics& m,
                      const std::function<readiness()>& ready) {
  if (request.method != "GET" && request.method != "HEAD")
    return http::problem(make_error(errc::method_not_allowed, "only GET is served here"));
  http::response r;
  if (request.path == "/healthz") {
    r.body = R"({"status":"ok"})";
    return r;
  }
  if (request.path == "/readyz") {
    const auto state = ready();
    boost::json::object body;
    body["status"] = state.ready ? "ready" : "not ready";
    for (const auto& [name, value] : state.details)
      body[name] = value;
    r.status = state.ready ? 200 : 503;
    r.body = boost::json::serialize(body);
    return r;
  }
  if (request.path == "/metrics") {
    r.content_type = "text/plain; version=0.0.4; charset=utf-8";
    r.body = m.render();
    return r;
  }
  return http::problem(make_error(errc::not_found, "served here: /healthz, /readyz, /metrics"));
}

} // namespace

void add_http_metrics(std::vector<metric_sample>& out, const http::server_counters& c) {
  add_sample(out, "custos_http_connections", "Open connections", false, c.connections);
  add_sample(out, "custos_http_waiting_connections", "Connections that wait for their turn", false,
             c.waiting);
  add_sample(out, "custos_http_requests_total", "Requests", true, c.requests);
  add_sample(out, "custos_http_bad_requests_total", "Requests that were no HTTP", true,
             c.bad_requests);
  add_sample(out, "custos_http_refused_connections_total", "Connections over the limit", true,
             c.refused);
  add_sample(out, "custos_http_closed_for_others_total",
             "Idle connections closed to make room for new ones", true, c.made_room);
  add_sample(out, "custos_http_handshake_failures_total", "TLS handshakes that failed", true,
             c.handshake_failures);
}

void add_certificate_end(std::vector<metric_sample>& out, const std::string& kind,
                         const std::string& name, std::int64_t ends) {
  add_sample(out, "custos_certificate_end_seconds", "Unix time at which a certificate ends", false,
             ends, {{"kind", kind}, {"name", name}});
}

void add_last_backup(std::vector<metric_sample>& out, const std::string& of,
                     const last_backup& made) {
  add_sample(out, "custos_last_backup_seconds",
             "Unix time of the newest backup made here; 0: none yet", false, made.at(),
             {{"of", of}});
}

result<std::unique_ptr<http::server>>
start_ops_server(http::io_pool& pool, const common_options& options, const http::tls_identity& own,
                 const metrics& m, std::function<readiness()> ready, withdrawal_check check_client,
                 const std::string& site_chain_pem) {
  if (options.ops_listen == "off")
    return std::unique_ptr<http::server>();
  const auto where = parse_listen(options.ops_listen);
  if (!where)
    return field_error(errc::invalid_argument, "--ops-listen", "expected address:port or off");
  CUSTOS_TRY(auto access, ops_access::read(options.ops_client_ca, options.ops_token_file));
  if (!site_chain_pem.empty()) {
    CUSTOS_TRY(const auto links, crypto::certificates_from_pem(as_bytes(site_chain_pem)));
    access.follow_rekeys(links);
  }
  if (!access.configured() && where->host != "::1" && !where->host.starts_with("127."))
    return field_error(errc::invalid_argument, "--ops-listen",
                       "expected a loopback address, or who may read from elsewhere in "
                       "--ops-client-ca or --ops-token-file");
  http::server_options o;
  o.address = where->host;
  o.port = where->port;
  o.connections_max = 64;
  o.body_bytes_max = 1024;
  if (access.configured())
    o.tls = own;
  const http::handler handle =
      [&m, access, ready = std::move(ready), check_client = std::move(check_client),
       now = system_clock_source()](http::request&& request, const http::responder& respond) {
        if (access.configured())
          if (auto may = access.check(request, now()); !may)
            return respond(http::problem(may.failure()));
        if (request.peer && check_client)
          if (auto may = check_client(request.peer); !may)
            return respond(http::problem(may.failure()));
        respond(answer(request, m, ready));
      };
  auto server = http::server::listen(pool, o, handle);
  if (!server && options.ops_listen == options.ops_listen_default) {
    log_warning("ops.default_port", {{"detail", server.failure().message + ": taking another"}});
    o.port = 0;
    server = http::server::listen(pool, o, handle);
  }
  if (!server)
    return server;
  (*server)->start();
  log_info("ops.listening",
           {{"address", where->host}, {"port", std::to_string((*server)->port())}});
  return server;
}

} // namespace custos::runtime
