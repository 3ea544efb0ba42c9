#include "runtime/host/management_endpoint.hpp"

#include "adapters/text/strings.hpp"
#include "messages/protocol/host_join.hpp"
#include "runtime/host/local_api.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

namespace {

constexpr const char* default_management_port = "[::]:443";
constexpr std::size_t management_body_bytes_max = 1U << 20U;
constexpr std::chrono::seconds outbound_drain_time{2};

http::server_options management_limits() {
  http::server_options out;
  out.request_timeout = attest_budget;
  out.body_bytes_max = management_body_bytes_max;
  return out;
}

void log_connection(const result<void>& state) {
  if (state)
    log_info("host.coordinator_connected");
  else
    log_warning("host.coordinator_unreachable", {{"detail", state.failure().message}});
}

} // namespace

result<void> management_endpoint::bind() {
  const auto joined = managers_.joined();
  const bool is_called = joined ? !joined->is_outbound
                                : !options_.management_ca.empty() && options_.coordinator.empty();
  if (options_.listen == "none" && is_called)
    log_warning("host.coordinator_unreachable",
                {{"detail", "the coordinator has a URL for this host, but --listen is none. Run "
                            "`custos-host join` again, or set --coordinator"}});
  if (options_.listen == "none" || (options_.listen == "auto" && !is_called))
    return {};
  const std::lock_guard guard(mutex_);
  return bind_locked();
}

result<void> management_endpoint::bind_locked() {
  const auto where =
      parse_listen(options_.listen == "auto" ? default_management_port : options_.listen);
  if (!where)
    return field_error(errc::invalid_argument, "--listen", "expected address:port, auto or none");
  auto o = management_limits();
  o.address = listener_address_ = where->host;
  o.port = where->port;
  o.tls = identity_;
  CUSTOS_TRY(listener_, http::server::listen(pool_, std::move(o), handle_));
  return {};
}

void management_endpoint::start_listener() {
  listener_->start();
  log_info("host.listening", {{"address", listener_address_},
                              {"port", std::to_string(listener_->port())},
                              {"socket", options_.socket}});
}

result<void> management_endpoint::start() {
  CUSTOS_CHECK(follow_membership());
  const std::lock_guard guard(mutex_);
  if (listener_)
    start_listener();
  else
    log_info("host.listening", {{"socket", options_.socket}});
  return {};
}

std::string management_endpoint::url() const {
  const std::lock_guard guard(mutex_);
  if (!listener_)
    return std::string(protocol::outbound_url);
  return "https://" + text::host_and_port(options_.addresses.front(), listener_->port());
}

result<void> management_endpoint::listen() {
  const std::lock_guard guard(mutex_);
  if (listener_)
    return {};
  if (options_.listen == "none")
    return field_error(errc::invalid_argument, "--listen",
                       "it is none, but --url and coordinators of earlier releases need a port");
  CUSTOS_CHECK(bind_locked());
  start_listener();
  return {};
}

result<void> management_endpoint::follow_membership() {
  const std::lock_guard guard(mutex_);
  const auto joined = managers_.joined();
  auto url = joined || !options_.management_ca.empty() ? options_.coordinator : std::string();
  if (url.empty() && joined && joined->is_outbound)
    url = joined->coordinator;
  // A host that joins again reconnects at once, even if it was waiting after a refusal.
  outbound_.reset();
  if (url.empty())
    return {};
  const auto check = [this](const crypto::certificate& peer,
                            const std::vector<crypto::certificate>& links) {
    auto known = managers_.accept(peer, links, system_clock_source()());
    if (!known)
      known.failure().message = "the coordinator is not trusted: " + known.failure().message;
    return known;
  };
  const auto others = [this] { return managers_.coordinators(); };
  // `check` has accepted the peer of every connection on which these requests arrive.
  const auto handle = [this](http::request&& request, http::responder respond) {
    if (const auto list = request.header_value(protocol::coordinators_header); !list.empty())
      if (const auto stored = managers_.learn_coordinators(list); !stored)
        log_warning("host.coordinators_not_stored", {{"detail", stored.failure().message}});
    handle_(std::move(request), std::move(respond));
  };
  auto started = http::reversed_server::start(
      pool_, {url, identity_, management_limits(), check, log_connection, others}, handle);
  if (!started)
    return field_error(errc::invalid_argument, "--coordinator", started.failure().message);
  outbound_ = *std::move(started);
  return {};
}

http::server* management_endpoint::stop() {
  std::unique_lock held(mutex_);
  const auto outbound = std::move(outbound_);
  auto* const listener = listener_.get();
  held.unlock();
  if (outbound)
    outbound->drain(outbound_drain_time);
  return listener;
}

} // namespace custos::runtime
