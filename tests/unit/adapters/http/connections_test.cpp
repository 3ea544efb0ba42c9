// Many connections at once: who gets a place, and on which thread.

#include "tests/unit/adapters/http/fixture.hpp"

#include <arpa/inet.h>
#include <atomic>
#include <functional>
#include <future>
#include <mutex>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>

namespace custos::http::connections_tests {
namespace {

using namespace std::chrono_literals;
using test::echo;
using test::http_test;

const handler echo_handler = [](request&& r, const responder& respond) { respond(echo(r)); };

class http_connections_test : public http_test {
protected:
  /// It listens and does not accept yet.
  std::unique_ptr<server> listen(handler h) {
    server_options o;
    o.tls = pki_.issue("server", true);
    auto s = server::listen(pool_, std::move(o), std::move(h));
    EXPECT_TRUE(s.ok()) << s.failure().message;
    return *std::move(s);
  }
};

/// The process may open as many files as it is allowed to.
class many_files {
public:
  many_files() {
    EXPECT_EQ(::getrlimit(RLIMIT_NOFILE, &before_), 0);
    rlimit wanted = before_;
    wanted.rlim_cur = wanted.rlim_max;
    EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &wanted), 0);
  }
  ~many_files() { ::setrlimit(RLIMIT_NOFILE, &before_); }
  many_files(const many_files&) = delete;
  many_files& operator=(const many_files&) = delete;

private:
  rlimit before_{};
};

void wait_until(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + 20s;
  bool met = condition();
  while (!met && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::yield();
    met = condition();
  }
  EXPECT_TRUE(met);
}

TEST_F(http_connections_test, the_longest_idle_makes_room_for_a_new_one) {
  auto s = serve(echo_handler, [](server_options& o) { o.connections_max = 2; });
  const auto first = connect();
  const auto second = connect();
  const auto third = connect();
  ASSERT_TRUE(first->send_wait(get(url_of(*s))).ok());
  ASSERT_TRUE(second->send_wait(get(url_of(*s))).ok());
  ASSERT_TRUE(third->send_wait(get(url_of(*s))).ok());
  EXPECT_EQ(s->counters().refused, 0U);
  EXPECT_EQ(s->counters().made_room, 1U);
  wait_until([&] { return s->counters().connections == 2; });
  ASSERT_TRUE(second->send_wait(get(url_of(*s))).ok());
  EXPECT_EQ(s->counters().accepted, 3U) << "the second is still there";
}

TEST_F(http_connections_test, a_connection_at_work_keeps_its_place) {
  std::promise<responder> arrived;
  auto s = serve([&](request&&, const responder& respond) { arrived.set_value(respond); },
                 [](server_options& o) { o.connections_max = 1; });
  std::promise<result<response>> answered;
  const auto busy = connect();
  busy->send(get(url_of(*s)), [&](result<response> r) { answered.set_value(std::move(r)); });
  const auto respond = arrived.get_future().get();
  EXPECT_FALSE(connect()->send_wait(get(url_of(*s))).ok());
  EXPECT_EQ(s->counters().refused, 1U);
  respond(response{});
  EXPECT_TRUE(answered.get_future().get().ok());
}

TEST_F(http_connections_test, threads_take_turns) {
  std::mutex mutex;
  std::map<std::thread::id, unsigned> served;
  auto s = serve([&](request&& r, const responder& respond) {
    {
      const std::lock_guard guard(mutex);
      ++served[std::this_thread::get_id()];
    }
    respond(echo(r));
  });
  std::vector<std::shared_ptr<client>> clients;
  for (int i = 0; i < 8; ++i) {
    clients.push_back(connect());
    ASSERT_TRUE(clients.back()->send_wait(get(url_of(*s))).ok());
  }
  const std::lock_guard guard(mutex);
  ASSERT_EQ(served.size(), 2U);
  for (const auto& [thread, connections] : served)
    EXPECT_EQ(connections, 4U);
}

TEST_F(http_connections_test, those_who_wait_are_all_served) {
  auto s = listen(echo_handler);
  constexpr std::size_t many = 200;
  std::mutex mutex;
  std::size_t good = 0;
  std::size_t bad = 0;
  std::vector<std::shared_ptr<client>> clients;
  for (std::size_t i = 0; i < many; ++i) {
    clients.push_back(connect([](client_options& o) { o.connect_timeout = 20s; }));
    auto c = get(url_of(*s));
    c.timeout = 20s;
    clients.back()->send(std::move(c), [&](const result<response>& r) {
      const std::lock_guard guard(mutex);
      ++(r.ok() ? good : bad);
    });
  }
  s->start();
  wait_until([&] {
    const std::lock_guard guard(mutex);
    return good + bad == many;
  });
  EXPECT_EQ(good, many);
}

int open_socket(const server& s) {
  const int out = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(s.port());
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  EXPECT_EQ(::connect(out, reinterpret_cast<const sockaddr*>(&to), sizeof to), 0);
  return out;
}

TEST_F(http_connections_test, who_waits_for_a_turn_is_counted) {
  io_pool one_thread(1);
  std::unique_ptr<server> s;
  std::promise<std::uint64_t> seen;
  s = *server::listen(one_thread, {}, [&](request&& r, const responder& respond) {
    seen.set_value(s->counters().waiting);
    respond(echo(r));
  });
  std::vector<int> sockets;
  for (int i = 0; i < 50; ++i)
    sockets.push_back(open_socket(*s));
  constexpr std::string_view question = "GET /x HTTP/1.1\r\nHost: x\r\n\r\n";
  ASSERT_EQ(::send(sockets.front(), question.data(), question.size(), 0),
            static_cast<ssize_t>(question.size()));
  s->start();
  EXPECT_GT(seen.get_future().get(), 0U) << "the first is served before all have begun";
  wait_until([&] { return s->counters().connections == sockets.size(); });
  EXPECT_EQ(s->counters().waiting, 0U);
  for (const int fd : sockets)
    ::close(fd);
}

TEST_F(http_connections_test, a_silent_handshake_loses_its_place_to_others) {
  auto s = serve(echo_handler, [](server_options& o) {
    o.connections_max = 1;
    o.handshake_timeout = 60s;
  });
  const int silent = open_socket(*s);
  wait_until([&] { return s->counters().connections == 1; });
  wait_until([&] { return connect()->send_wait(get(url_of(*s))).ok(); });
  ::close(silent);
}

TEST_F(http_connections_test, nobody_works_for_who_has_left) {
  auto s = listen(echo_handler);
  ::close(open_socket(*s));
  s->start();
  wait_until([&] { return s->counters().handshake_failures == 1; });
  wait_until([&] { return s->counters().connections == 0; });
  EXPECT_TRUE(connect()->send_wait(get(url_of(*s))).ok());
}

TEST_F(http_connections_test, among_many_nobody_works_for_an_answer_that_nobody_waits_for) {
  const many_files files;
  io_pool one_thread(1);
  server_options o;
  o.tls = pki_.issue("server", true);
  std::promise<void> begun;
  std::promise<void> go_on;
  std::atomic<int> late{0};
  auto s = server::listen(one_thread, std::move(o), [&](request&& r, const responder& respond) {
    if (r.path == "/long") {
      begun.set_value();
      go_on.get_future().wait(); // what no handler may do: everybody has to wait
    } else if (r.path == "/late") {
      ++late;
    }
    respond(echo(r));
  });
  ASSERT_TRUE(s.ok()) << s.failure().message;
  (*s)->start();
  const auto patient = connect();
  const auto hasty = connect();
  ASSERT_TRUE(patient->send_wait(get(url_of(**s))).ok());
  ASSERT_TRUE(hasty->send_wait(get(url_of(**s))).ok());
  std::vector<int> crowd;
  for (int i = 0; i < 1000; ++i)
    crowd.push_back(open_socket(**s));
  wait_until([&] { return (*s)->counters().connections == 1002; });
  std::promise<result<response>> answered;
  patient->send(get(url_of(**s, "/long")),
                [&](result<response> r) { answered.set_value(std::move(r)); });
  begun.get_future().wait();
  auto short_lived = get(url_of(**s, "/late"));
  short_lived.timeout = 100ms;
  EXPECT_EQ(hasty->send_wait(short_lived).failure().code, errc::timeout);
  go_on.set_value();
  EXPECT_TRUE(answered.get_future().get().ok());
  wait_until([&] { return (*s)->counters().connections == 1001; });
  EXPECT_EQ(late, 0);
  for (const int fd : crowd)
    ::close(fd);
}

} // namespace
} // namespace custos::http::connections_tests
