#pragma once
// The fleet's sockets: a listener for each host on a loopback address of its own, one port for all;
// TLS 1.3, each host with its certificate. Everything runs on the one thread that calls run(), so
// that nothing is locked and thousands of hosts cost little; other threads come in by `post`.

#include "bench/load/hosts/simulated_host.hpp"

#include <boost/asio.hpp>
#include <deque>
#include <functional>
#include <memory>
#include <openssl/ssl.h>
#include <set>
#include <string>
#include <vector>

namespace custos::host_fleet {

struct fleet_options {
  std::uint32_t hosts = 10;
  std::uint16_t port = 0;                           ///< of all hosts; 0: any that is free
  std::string management_ca;                        ///< PEM: who may configure the hosts
  std::vector<std::string> managers{"coordinator"}; ///< CNs of certificates of that CA
  std::string event_log;
  bool is_outbound = false; ///< The hosts have no listener, and connect after `connect PORT`.
};

class connection;

/// A host and its sockets.
struct station {
  station(simulated_host h, boost::asio::io_context& context)
      : host(std::move(h)), listener(context) {}
  simulated_host host;
  boost::asio::ip::tcp::acceptor listener;
  std::set<connection*> open;
  const connection* dialed = nullptr; ///< This outbound connection is replaced when it ends.
  std::uint32_t failed_dials = 0;
  bool is_pausing = false; ///< The next outbound connection is scheduled.
};

class fleet {
public:
  /// Makes the hosts; they listen at once.
  static result<std::unique_ptr<fleet>> create(const fleet_options& options);
  fleet(const fleet&) = delete;
  fleet& operator=(const fleet&) = delete;

  /// Until stop(), also while every host is dead.
  void run() {
    const auto stays = boost::asio::make_work_guard(context_);
    context_.run();
  }
  void stop() { context_.stop(); }
  /// Any thread: runs f on the fleet's.
  void post(std::function<void()> f) { boost::asio::post(context_, std::move(f)); }

  [[nodiscard]] std::uint16_t port() const { return port_; }
  /// [{"id", "url", "certificate"}], as the coordinator's inventory takes them.
  [[nodiscard]] std::string members() const;

  /// One command of the console; what it came to, without "ok".
  result<std::string> perform(const std::string& line);

  // For connections.
  [[nodiscard]] SSL_CTX* tls() const { return tls_.get(); }
  [[nodiscard]] machines& common() { return machines_; }
  [[nodiscard]] result<void> check_manager(SSL* ssl);
  /// Opens another outbound connection after a pause, unless the host is dead by then.
  void redial(const std::shared_ptr<station>& s);
  /// Reports that the handshake of an outbound connection has succeeded or failed.
  void end_handshake();

private:
  fleet() = default;
  result<void> prepare(const fleet_options& options);
  result<void> make_machines(const fleet_options& options);
  result<void> listen_all(std::uint16_t port);
  result<void> listen(station& s);
  void accept(const std::shared_ptr<station>& s);
  result<std::string> connect_all(const std::string& port);
  void dial_waiting();
  result<void> behave(const std::shared_ptr<station>& s, const behaviour& b);
  result<std::vector<std::shared_ptr<station>>> selected(const std::string& which);

  boost::asio::io_context context_{1};
  std::shared_ptr<SSL_CTX> tls_;
  machines machines_;
  std::vector<crypto::certificate> managers_ca_;
  std::vector<std::string> managers_;
  bytes known_manager_; ///< DER of the certificate that was judged last, and found good
  std::vector<std::shared_ptr<station>> stations_; ///< their connections keep them, too
  std::uint16_t port_ = 0;
  bool is_outbound_ = false;
  boost::asio::ip::tcp::endpoint coordinator_;
  std::deque<std::shared_ptr<station>> waiting_to_dial_;
  std::size_t handshakes_ = 0;
};

} // namespace custos::host_fleet
