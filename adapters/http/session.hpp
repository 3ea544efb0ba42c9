#pragma once
// For the .cpp files of this room only: one connection of a server, from its acceptance to its end.
//
// Everything is tried on the socket at once and waited for only when it has to be: a request that
// has come whole is read, parsed and handed over in one go, and an answer leaves in one write.
// Limits in time are one timer that is set anew only when it would come too late; what a connection
// holds for its work is given back when it rests.
//
// Threads: everything on the connection's thread, except drain() and a responder.

#include "adapters/http/body_budget.hpp"
#include "adapters/http/body_stream.hpp"
#include "adapters/http/context.hpp"
#include "adapters/http/message.hpp"
#include "adapters/http/reversed.hpp"
#include "adapters/http/trusted_proxies.hpp"

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <unordered_set>

namespace custos::http::internal {

class session;

/// What all sessions of a server share.
struct server_state {
  server_options options;
  trusted_proxies proxies;
  crypto::secret_ptr forwarding_key; ///< This is null unless the server accepts forwarding notes.
  handler handle;
  body_budget bodies;
  ssl_ctx_ptr reversed_tls; ///< This is null unless the server accepts reversed connections.
  reversed_client_finder find_reversed;
  mutable std::mutex mutex; ///< guards tls, sessions
  ssl_ctx_ptr tls;
  std::unordered_set<session*> sessions;
  std::atomic<std::size_t> open{0}; ///< of sessions, for those who do not want to wait
  std::condition_variable changed;
  std::atomic<bool> draining{false};
  std::atomic<std::uint64_t> accepted{0};
  std::atomic<std::uint64_t> refused{0};
  std::atomic<std::uint64_t> made_room{0};
  std::atomic<std::uint64_t> requests{0};
  std::atomic<std::uint64_t> bad_requests{0};
  std::atomic<std::uint64_t> handshake_failures{0};

  /// Under the lock: the session has a place from now on, until it ends. False: the server drains,
  /// and may have told all others already.
  bool enter(session& one) {
    if (draining)
      return false;
    sessions.insert(&one);
    ++open;
    return true;
  }

  /// Ends idle sessions, and blocks until the others have ended or the time has passed.
  void drain(std::chrono::milliseconds deadline);

  /// For a new connection; null: plain HTTP.
  [[nodiscard]] ssl_ctx_ptr context() const {
    const std::lock_guard guard(mutex);
    return tls;
  }
};

class session : public std::enable_shared_from_this<session> {
public:
  session(transport&& accepted, std::shared_ptr<server_state> server);
  session(socket&& accepted, std::shared_ptr<server_state> server)
      : session(transport(std::move(accepted)), std::move(server)) {}
  ~session();
  session(const session&) = delete;
  session& operator=(const session&) = delete;

  /// Once, with an owner, and after the server has given it a place.
  void start();
  /// Starts on a connection whose handshake is complete. It may be called on any thread.
  void start_reversed();
  /// Any thread: ends the connection if it is idle, else after the request in hand.
  void drain();
  using clock = std::chrono::steady_clock;
  /// Any thread: from when on its place may go to another, since it waits for a request or its peer
  /// takes long over the handshake. The end of time while it is at work.
  [[nodiscard]] clock::time_point idle_since() const {
    return clock::time_point(clock::duration(idle_since_.load(std::memory_order_relaxed)));
  }

private:
  enum class phase : std::uint8_t {
    handshaking,
    idle,
    reading,
    handling,
    writing,
    streaming,
    lingering
  };
  enum class then : std::uint8_t { next_request, rest_of_body, stream, linger };
  struct pending;

  // Time.
  void limit_to(std::chrono::milliseconds by);
  void arm(clock::time_point at);
  void on_timer();
  void rest();
  void give_back();

  // Beginning.
  void hear_proxy();
  void shake_hands();
  void give_up_handshake();
  void on_handshake(error_code ec);
  void note_remote();
  void hand_over();

  // Reading.
  void next_request();
  void read();
  bool parse();
  bool ask_for_body();
  void on_end(error_code why);
  void on_bad_request(error_code ec);
  void on_spent_budget();
  void on_request();

  // Answering.
  void call_handler(request&& r, bool keep, unsigned version, bool head);
  void answer(response&& r, bool keep, unsigned version, bool head);
  void send(std::string text, std::string body, then next);
  void write();
  void wipe_answer();
  void linger();
  void discard();
  void go_on_streaming();
  void watch_reader();

  void wait(asio::socket_base::wait_type what, void (session::*next)());

  std::shared_ptr<server_state> server_;
  transport stream_;
  timer timer_;
  clock::time_point deadline_ = clock::time_point::max(); ///< of the phase
  clock::time_point next_look_ = clock::time_point::max();
  void set_idle_since(clock::time_point at) { idle_since_ = at.time_since_epoch().count(); }

  std::atomic<clock::rep> idle_since_{clock::duration::max().count()};
  bool resting_ = true; ///< holds nothing for its work
  phase phase_ = phase::handshaking;
  std::string remote_;
  std::string proxy_said_; ///< what has come of a PROXY protocol header
  bool by_proxy_ = false;  ///< `remote_` is a trusted proxy
  crypto::certificate peer_;
  std::vector<crypto::certificate> peer_links_;
  wiped_buffer buffer_;
  std::optional<request_parser> parser_;
  body_budget::share reading_{server_->bodies};
  std::weak_ptr<pending> pending_;
  std::string first_;         ///< the head of the answer, and of its body what fits behind it
  std::string body_;          ///< of the answer
  std::size_t sent_ = 0;      ///< of first_ and what follows of body_
  std::size_t body_from_ = 0; ///< where in body_ it goes on behind first_
  then next_ = then::next_request;
  std::unique_ptr<std::array<char, 4096>> discard_;
  std::size_t discarded_ = 0;
  std::shared_ptr<body_stream> streamed_; ///< of an answer without an end
  unsigned served_ = 0;
};

} // namespace custos::http::internal
