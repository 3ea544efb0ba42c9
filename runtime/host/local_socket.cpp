#include "runtime/host/local_socket.hpp"

#include "adapters/json/cause.hpp"
#include "adapters/process/agent_connections.hpp"
#include "messages/causes.hpp"

#include <algorithm>
#include <boost/asio.hpp>
#include <boost/json.hpp>
#include <unistd.h>

namespace custos::runtime {

namespace {

namespace asio = boost::asio;
namespace bj = boost::json;
using local = asio::local::stream_protocol;
using boost::system::error_code;

std::string error_text(const error& e) {
  bj::object o{{"error", to_string(e.code)}, {"message", e.message}};
  if (!e.field.empty())
    o["field"] = e.field;
  if (!e.check.empty())
    o["check"] = e.check;
  if (e.pcr)
    o["pcr"] = *e.pcr;
  if (e.event)
    o["event"] = *e.event;
  if (e.retryable)
    o["retryable"] = true;
  json::set_cause(o, "cause", stated_cause_of(e));
  return bj::serialize(o);
}

/// One connection, with one request at a time. All on the listener's strand, but for the
/// responder's call.
class local_session : public std::enable_shared_from_this<local_session> {
public:
  local_session(local::socket socket, unsigned uid, local_listener::place place,
                const local_socket_options& options, local_handler handle)
      : place_(std::move(place)), socket_(std::move(socket)), timer_(socket_.get_executor()),
        uid_(uid), read_time_(options.read_time_max), answer_time_(options.answer_time_max),
        write_time_(options.write_time_max), handle_(std::move(handle)) {}

  void start() {
    stays_open_ = false;
    allow(read_time_);
    asio::async_read_until(
        socket_, asio::dynamic_buffer(line_, line_bytes_max_of(uid_)), '\n',
        [self = shared_from_this()](error_code ec, std::size_t n) { self->received(ec, n); });
  }

private:
  void received(error_code ec, std::size_t n) {
    if (ec == asio::error::not_found)
      return write(error_line(
          make_error(errc::too_large, "expected a line of at most " +
                                          std::to_string(line_bytes_max_of(uid_)) + " bytes")));
    if (ec)
      return finish();
    allow(answer_time_);
    const auto line = as_text(byte_view(line_.data(), n - 1));
    stays_open_ = line.starts_with(keep_open_prefix) && n == line_.size();
    handle_(line, uid_, [self = shared_from_this()](crypto::secret_bytes answer) {
      auto kept = std::make_shared<crypto::secret_bytes>(std::move(answer));
      asio::post(self->socket_.get_executor(), [self, kept] { self->write(std::move(*kept)); });
    });
    line_.clear();
    line_.shrink_to_fit(); // wiped
  }

  void write(crypto::secret_bytes answer) {
    allow(write_time_);
    const auto kept = std::make_shared<const crypto::secret_bytes>(std::move(answer));
    static constexpr char newline = '\n';
    const std::array<asio::const_buffer, 2> parts{
        asio::buffer(kept->reveal_secret().data(), kept->size()), asio::buffer(&newline, 1)};
    asio::async_write(socket_, parts,
                      [self = shared_from_this(), kept](error_code failed, std::size_t) {
                        if (self->stays_open_ && !failed)
                          self->start();
                        else
                          self->finish();
                      });
  }

  void allow(std::chrono::milliseconds time) {
    timer_.expires_after(time);
    timer_.async_wait([weak = weak_from_this()](error_code ec) {
      if (const auto self = weak.lock(); self && !ec)
        self->finish();
    });
  }

  void finish() {
    error_code ignored; // closed is closed
    timer_.cancel();
    socket_.close(ignored);
  }

  local_listener::place place_;
  local::socket socket_;
  asio::steady_timer timer_;
  crypto::wiped_bytes line_;
  unsigned uid_;
  bool stays_open_ = false;
  std::chrono::milliseconds read_time_;
  std::chrono::milliseconds answer_time_;
  std::chrono::milliseconds write_time_;
  local_handler handle_;
};

bool holds(const std::vector<unsigned>& list, unsigned id) {
  return std::find(list.begin(), list.end(), id) != list.end();
}

bool is_allowed(const local_socket_options& o, const local_peer& who) {
  return is_owner(who.uid) || holds(o.allowed_uids, who.uid) || holds(o.allowed_gids, who.gid) ||
         std::any_of(who.groups.begin(), who.groups.end(),
                     [&o](unsigned g) { return holds(o.allowed_gids, g); });
}

} // namespace

bool is_owner(unsigned uid) {
  return uid == 0 || uid == ::geteuid();
}

crypto::secret_bytes error_line(const error& e) {
  return crypto::secret_bytes(as_bytes(error_text(e)));
}

result<std::unique_ptr<local_listener>>
listen_for_consumers(http::io_pool& pool, local_socket_options options, local_handler h) {
  local_listener_options l;
  l.path = options.path;
  l.flag = "--socket";
  l.others = !options.allowed_uids.empty() || !options.allowed_gids.empty();
  l.connections_max = options.connections_max;
  l.per_user_max = options.per_user_max;
  l.overload_answer =
      error_text(make_error(errc::overloaded, "too many connections to the agent at once")) + "\n";
  l.refusal_answer =
      error_text(make_error(errc::forbidden, "this user is not allowed to use the host agent; add "
                                             "the user to its allowed-uids or allowed-gids")) +
      "\n";
  l.welcome = [options](const local_peer& who) { return is_allowed(options, who); };
  return local_listener::listen(
      pool, std::move(l),
      [options, handle = std::move(h)](local_listener::stream s, const local_peer& who,
                                       local_listener::place place) {
        std::make_shared<local_session>(std::move(s), who.uid, std::move(place), options, handle)
            ->start();
      });
}

} // namespace custos::runtime
