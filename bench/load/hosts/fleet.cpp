#include "bench/load/hosts/fleet.hpp"

#include "adapters/retry/back_off.hpp"
#include "bench/load/hosts/connection.hpp"
#include "messages/protocol/host_join.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <sstream>

namespace custos::host_fleet {

namespace asio = boost::asio;
namespace bj = boost::json;
using tcp = asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr std::uint32_t hosts_of_a_net = 250;
constexpr std::uint32_t hosts_max = hosts_of_a_net * 250;
/// Other programs may have the port of one address of ours already.
constexpr int ports_tried_max = 20;
constexpr std::int64_t ca_life_s = 10LL * 365 * 24 * 3600;

std::int64_t now_s() {
  return std::chrono::duration_cast<std::chrono::seconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

std::string name_of(std::uint32_t i) {
  std::array<char, 16> text{};
  std::snprintf(text.data(), text.size(), "host-%04u", i);
  return text.data();
}

/// 127.1.0.1 to 127.1.249.250: any address of 127/8 is this machine's.
std::string address_of(std::uint32_t i) {
  return "127.1." + std::to_string(i / hosts_of_a_net) + "." +
         std::to_string(i % hosts_of_a_net + 1);
}

int accept_any(int, X509_STORE_CTX*) {
  return 1; // as the host agent: the request is judged, not the connection
}

result<std::shared_ptr<SSL_CTX>> make_context() {
  std::shared_ptr<SSL_CTX> out(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  if (!out || SSL_CTX_set_min_proto_version(out.get(), TLS1_3_VERSION) != 1)
    return make_error(errc::internal, "setting up TLS failed");
  SSL_CTX_set_mode(out.get(), SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_RELEASE_BUFFERS |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_options(out.get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_session_cache_mode(out.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(out.get(), 0); // as the host agent
  SSL_CTX_set_verify(out.get(), SSL_VERIFY_PEER, accept_any);
  // The side that connects chooses the group, so outbound hosts need the agent's setting.
  const char* const groups = secure_getenv("CUSTOS_HOST_TLS_GROUPS");
  if (groups != nullptr && *groups != '\0' && SSL_CTX_set1_groups_list(out.get(), groups) != 1)
    return field_error(errc::invalid_argument, "CUSTOS_HOST_TLS_GROUPS", "expected TLS groups");
  return out;
}

bytes der_of(X509* certificate) {
  const int size = certificate == nullptr ? 0 : i2d_X509(certificate, nullptr);
  bytes out(size > 0 ? static_cast<std::size_t>(size) : 0);
  if (unsigned char* at = out.data(); !out.empty())
    i2d_X509(certificate, &at);
  return out;
}

} // namespace

result<std::unique_ptr<fleet>> fleet::create(const fleet_options& options) {
  std::unique_ptr<fleet> out(new fleet);
  CUSTOS_CHECK(out->prepare(options));
  return out;
}

result<void> fleet::prepare(const fleet_options& options) {
  if (options.hosts == 0 || options.hosts > hosts_max)
    return field_error(errc::invalid_argument, "--hosts",
                       "expected 1 to " + std::to_string(hosts_max));
  auto anchors = crypto::certificates_from_pem(as_bytes(options.management_ca));
  if (!anchors)
    return field_error(errc::invalid_argument, "--management-ca", anchors.failure().message);
  managers_ca_ = *std::move(anchors);
  managers_ = options.managers;
  CUSTOS_TRY(tls_, make_context());
  CUSTOS_CHECK(make_machines(options));
  const auto now = now_s();
  for (std::uint32_t i = 0; i < options.hosts; ++i) {
    CUSTOS_TRY(auto host, simulated_host::create(name_of(i), address_of(i), now));
    stations_.push_back(std::make_shared<station>(std::move(host), context_));
  }
  is_outbound_ = options.is_outbound;
  if (is_outbound_)
    return {};
  for (int tried = 1; tried <= ports_tried_max; ++tried) {
    auto listening = listen_all(options.port);
    if (listening)
      break;
    if (options.port != 0 || tried == ports_tried_max)
      return listening;
  }
  for (auto& s : stations_)
    accept(s);
  return {};
}

result<void> fleet::make_machines(const fleet_options& options) {
  machines_.event_log = options.event_log;
  CUSTOS_TRY(machines_.maker_key, crypto::generate_p256());
  crypto::certificate_request request;
  request.common_name = "Maker of the fleet's TPMs";
  request.is_ca = true;
  request.not_before = now_s();
  request.not_after = request.not_before + ca_life_s;
  CUSTOS_TRY(machines_.maker,
             crypto::issue_certificate(request, machines_.maker_key, machines_.maker_key, nullptr));
  return {};
}

result<void> fleet::listen_all(std::uint16_t port) {
  port_ = port;
  for (auto& s : stations_)
    CUSTOS_CHECK(listen(*s));
  return {};
}

result<void> fleet::listen(station& s) {
  error_code failed;
  auto& l = s.listener;
  l.close(failed);
  const tcp::endpoint at(asio::ip::make_address(s.host.address()), port_);
  l.open(at.protocol(), failed);
  if (!failed)
    l.set_option(tcp::acceptor::reuse_address(true), failed);
  if (!failed)
    l.bind(at, failed);
  if (!failed)
    l.listen(asio::socket_base::max_listen_connections, failed);
  if (failed)
    return make_error(errc::io_failure, "cannot listen on " + s.host.address() + ":" +
                                            std::to_string(port_) + ": " + failed.message());
  port_ = l.local_endpoint(failed).port();
  return {};
}

void fleet::accept(const std::shared_ptr<station>& s) {
  s->listener.async_accept([this, s](error_code failed, tcp::socket accepted) {
    if (failed == asio::error::operation_aborted || !s->listener.is_open())
      return;
    if (!failed)
      std::make_shared<connection>(std::move(accepted), *this, s)->start();
    accept(s);
  });
}

void fleet::redial(const std::shared_ptr<station>& s) {
  constexpr std::chrono::milliseconds first_pause{10};
  constexpr std::chrono::milliseconds longest_pause{1000};
  s->dialed = nullptr;
  if (std::exchange(s->is_pausing, true))
    return;
  const auto pause = std::make_shared<asio::steady_timer>(
      context_, retry::back_off(++s->failed_dials, first_pause, longest_pause));
  pause->async_wait([this, s, pause](error_code) {
    waiting_to_dial_.push_back(s);
    dial_waiting();
  });
}

/// One thread stands for all machines. With thousands of handshakes at once it would answer each
/// one too late, so it makes as many as the coordinator's fan-out makes with listening hosts.
void fleet::dial_waiting() {
  constexpr std::size_t handshakes_max = 64;
  while (!waiting_to_dial_.empty() && handshakes_ < handshakes_max) {
    const auto s = std::move(waiting_to_dial_.front());
    waiting_to_dial_.pop_front();
    s->is_pausing = false;
    if (s->host.present().what == act::dead)
      continue;
    ++handshakes_;
    std::make_shared<connection>(tcp::socket(context_), *this, s)->dial(coordinator_);
  }
}

void fleet::end_handshake() {
  --handshakes_;
  post([this] { dial_waiting(); });
}

result<std::string> fleet::connect_all(const std::string& port) {
  const auto number = number_of(port);
  if (!is_outbound_ || !number || *number > UINT16_MAX)
    return make_error(errc::invalid_argument, "connect needs --outbound and a port, got " + port);
  coordinator_ = {asio::ip::address_v4::loopback(), static_cast<std::uint16_t>(*number)};
  for (const auto& s : stations_)
    if (s->dialed == nullptr)
      redial(s);
  return std::string();
}

std::string fleet::members() const {
  bj::array out;
  for (const auto& s : stations_)
    out.push_back(bj::object{
        {"id", s->host.name()},
        {"url", is_outbound_ ? std::string(protocol::outbound_url)
                             : "https://" + s->host.address() + ":" + std::to_string(port_)},
        {"certificate", s->host.certificate().pem()}});
  return bj::serialize(out);
}

result<void> fleet::check_manager(SSL* ssl) {
  auto der = der_of(SSL_get0_peer_certificate(ssl));
  if (der.empty())
    return field_error(errc::unauthenticated, "client certificate",
                       "expected a certificate of the management CA");
  if (der == known_manager_)
    return {};
  CUSTOS_TRY(const auto certificate, crypto::certificate_from_der(der));
  crypto::verify_options o;
  o.use = crypto::purpose::tls_client;
  o.now = now_s();
  if (!crypto::verify_chain(certificate, {}, managers_ca_, o))
    return field_error(errc::forbidden, "client certificate",
                       "expected a certificate of the management CA");
  if (std::find(managers_.begin(), managers_.end(), certificate.common_name()) == managers_.end())
    return field_error(errc::forbidden, "client certificate",
                       "the common name is not one of the managers");
  known_manager_ = std::move(der);
  return {};
}

// ---- the console --------------------------------------------------------------------------------

result<std::vector<std::shared_ptr<station>>> fleet::selected(const std::string& which) {
  if (which == "all")
    return stations_;
  std::vector<std::shared_ptr<station>> out;
  std::istringstream parts(which);
  for (std::string part; std::getline(parts, part, ',');) {
    const auto dash = part.find('-');
    const auto first = number_of(part.substr(0, dash));
    const auto last = dash == std::string::npos ? first : number_of(part.substr(dash + 1));
    if (!first || !last || *first > *last || *last >= stations_.size())
      return make_error(errc::invalid_argument, "expected all, or numbers below " +
                                                    std::to_string(stations_.size()) +
                                                    " as 3,10-19, got " + which);
    for (auto i = *first; i <= *last; ++i)
      out.push_back(stations_[i]);
  }
  return out;
}

result<void> fleet::behave(const std::shared_ptr<station>& s, const behaviour& b) {
  const bool listens = s->listener.is_open();
  s->host.behave(b);
  if (b.what == act::dead) {
    error_code ignored;
    s->listener.close(ignored);
    for (auto* const c : s->open)
      c->close();
    return {};
  }
  if (is_outbound_ && s->dialed == nullptr)
    redial(s);
  if (listens || is_outbound_)
    return {};
  CUSTOS_CHECK(listen(*s));
  accept(s);
  return {};
}

result<std::string> fleet::perform(const std::string& line) {
  std::istringstream words(line);
  std::string verb;
  std::string which;
  words >> verb >> which;
  if (verb == "connect")
    return connect_all(which);
  if (verb != "behave" && verb != "report" && verb != "forget" && verb != "wipe")
    return make_error(errc::invalid_argument, "there is no command '" + verb + "'");
  CUSTOS_TRY(const auto chosen, selected(which));
  if (verb == "report") {
    bj::array out;
    for (const auto& s : chosen)
      out.push_back(s->host.report());
    return bj::serialize(out);
  }
  behaviour b;
  if (verb == "behave") {
    std::string rest;
    std::getline(words, rest);
    CUSTOS_TRY(b, parse_behaviour(rest));
  }
  for (const auto& s : chosen) {
    if (verb == "behave")
      CUSTOS_CHECK(behave(s, b));
    else if (verb == "forget")
      s->host.forget();
    else
      s->host.wipe();
  }
  return std::string();
}

} // namespace custos::host_fleet
