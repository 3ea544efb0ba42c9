#pragma once
// One connection to a simulated host: TLS straight on the non-blocking socket, one request at a
// time, answered as the host's behaviour wants. On the fleet's thread.

#include "bench/load/hosts/distortion.hpp"
#include "bench/load/hosts/fleet.hpp"

#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <memory>
#include <optional>

namespace custos::host_fleet {

class connection : public std::enable_shared_from_this<connection> {
public:
  connection(boost::asio::ip::tcp::socket accepted, fleet& all, std::shared_ptr<station> at);
  ~connection();
  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;

  /// Accepts TLS on an accepted socket.
  void start();
  /// Connects the closed socket to the coordinator, as an outbound host does.
  void dial(const boost::asio::ip::tcp::endpoint& coordinator);
  void close();

private:
  using request_parser = boost::beast::http::request_parser<boost::beast::http::string_body>;
  struct ssl_deleter {
    void operator()(SSL* s) const { SSL_free(s); }
  };

  [[nodiscard]] bool set_up_tls();
  void handshake();
  void read();
  void on_request();
  void perform();
  void answer(http::response good, const behaviour& b);
  void write();
  void after(std::uint32_t ms, void (connection::*next)());
  /// What OpenSSL asks for is waited for; anything else ends the connection.
  void go_on(int done, void (connection::*next)());

  fleet& all_;
  std::shared_ptr<station> at_;
  boost::asio::ip::tcp::socket socket_;
  std::unique_ptr<SSL, ssl_deleter> ssl_;
  boost::beast::flat_buffer buffer_;
  std::optional<request_parser> parser_;
  std::optional<boost::asio::steady_timer> timer_;
  behaviour now_;
  sent_answer out_;
  std::size_t sent_ = 0;
  bool is_dialing_ = false;
};

} // namespace custos::host_fleet
