// custos kmip ping: a key server is asked from here, by nobody else.

#include "adapters/files/files.hpp"
#include "cli/providers/kmip_ping.hpp"
#include "cli/providers/provider_paths.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/identity.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t password_bytes_max = 4096;

struct ping_arguments {
  std::string server;
  std::string username;
  std::vector<std::string> device; ///< NAME=VALUE
  std::string password_file;
  std::string key_id;
  bool legacy_ciphers = false;
};

result<tls::stream_options> stream_of(const global_options& o, const ping_arguments& a) {
  const auto url = http::parse_url("https://" + a.server);
  if (!url || url->path != "/")
    return field_error(errc::invalid_argument, "SERVER",
                       "expected host or host:port, got " + a.server);
  tls::stream_options out;
  out.host = url->host;
  // What was not said is KMIP's port, not HTTPS's.
  const bool has_port = a.server.back() != ']' && a.server.rfind(':') != std::string::npos;
  out.port = has_port ? url->port : kmip_port;
  out.legacy_ciphers = a.legacy_ciphers;
  if (o.certificate.empty() || o.key.empty())
    return field_error(errc::invalid_argument, o.certificate.empty() ? "--cert" : "--key",
                       "expected --cert and --key: what the key server knows us by");
  CUSTOS_TRY(out.identity, runtime::load_identity(o.certificate, o.key));
  if (!o.ca.empty()) {
    CUSTOS_TRY(auto pem, runtime::read_certificate_file(o.ca));
    if (const auto read = crypto::certificates_from_pem(as_bytes(pem)); !read)
      return field_error(errc::invalid_argument, o.ca, read.failure().message);
    out.trusted_pem.push_back(std::move(pem));
  }
  out.connect_timeout = std::chrono::seconds(o.timeout_s);
  return out;
}

result<crypto::secret_ptr> password_of(const std::string& file) {
  if (file.empty())
    return crypto::secret_ptr();
  CUSTOS_TRY(auto text, files::read_text_file(file, password_bytes_max));
  const auto end = text.find_last_not_of("\r\n");
  auto secret = std::make_shared<const crypto::secret_bytes>(
      as_bytes(std::string_view(text).substr(0, end == std::string::npos ? 0 : end + 1)));
  crypto::wipe(text.data(), text.size());
  return crypto::secret_ptr(std::move(secret));
}

bj::value milliseconds(std::chrono::microseconds us) {
  return static_cast<double>(us.count()) / 1000;
}

void describe_certificate(bj::object& out, const std::string& pem) {
  const auto chain = crypto::certificates_from_pem(as_bytes(pem));
  if (!chain || chain->empty())
    return;
  out["certificate"] = bj::object{{"subject", chain->front().subject()},
                                  {"sha256", crypto::hex(chain->front().fingerprint())}};
}

bj::object report_of(const ping_answer& a, const std::string& server) {
  bj::object out{{"server", server},
                 {"reached", a.reached},
                 {"client_trust_server", a.client_trust_server},
                 {"server_trust_client", a.server_trust_client}};
  describe_certificate(out, a.presented);
  if (a.client_trust_server && a.connected_after.count() > 0)
    out["connected_ms"] = milliseconds(a.connected_after);
  if (!a.server_trust_client)
    return out;
  bj::array versions;
  for (const auto v : a.versions)
    versions.emplace_back(kmip::to_string(v));
  bj::array operations;
  for (const auto o : a.server.operations)
    operations.emplace_back(kmip::to_string(static_cast<kmip::operation>(o)));
  out["versions"] = std::move(versions);
  out["version_used"] = kmip::to_string({a.server.version_major, a.server.version_minor});
  out["server_information"] = a.server.server_information;
  out["operations"] = std::move(operations);
  out["round_trip_ms"] = milliseconds(a.round_trip);
  if (!a.key_state.empty())
    out["key_state"] = a.key_state;
  return out;
}

result<void> run_ping(session& s, const ping_arguments& a) {
  if (!a.password_file.empty() && a.username.empty() && a.device.empty())
    return field_error(errc::invalid_argument, "--password-file",
                       "expected --user or --device: whose password it is");
  ping_question q;
  CUSTOS_TRY(q.device, device_identity_of(a.device));
  CUSTOS_TRY(q.server, stream_of(s.options(), a));
  CUSTOS_TRY(q.password, password_of(a.password_file));
  q.username = a.username;
  q.key_id = a.key_id;
  q.timeout = std::chrono::seconds(s.options().timeout_s);
  http::io_pool pool(1);
  const auto found = ping(pool, q);
  pool.stop();
  s.show(report_of(found, a.server));
  if (!found.failure)
    return {};
  if (found.failure->check == tls::server_not_trusted_check && s.options().ca.empty())
    s.say("name the server's certificate, or who issued it, with --ca once you know that it is the "
          "server's");
  // What the server has an opinion of is refused, not missing here.
  const auto code = found.server_trust_client && found.failure->code == errc::not_found
                        ? errc::kmip_failure
                        : found.failure->code;
  return field_error(code, a.server, found.failure->message);
}

} // namespace

void add_kmip_ping_command(command_set& commands) {
  auto* const group = commands.group("kmip", "Key servers and KMIP messages, for diagnosis");
  const auto [c, a] = commands.command(
      group, "ping",
      "Test a key server from this machine: trust, versions, operations, state of a key", run_ping);
  c->add_option("SERVER", a.server, "host or host:port; default port: 5696")->required();
  auto* const user = c->add_option("--user", a.username, "User name, if the server requires one");
  c->add_option("--device", a.device,
                "Device credential, if the server requires one: NAME=VALUE with " +
                    device_field_names())
      ->excludes(user);
  add_file(c, "--password-file", a.password_file, "File with the password of the user or device");
  c->add_option("--key-id", a.key_id, "Unique identifier of a key whose state is shown");
  c->add_flag("--legacy-ciphers", a.legacy_ciphers,
              "Allow CBC and static RSA in TLS 1.2, for old appliances");
}

} // namespace custos::cli
