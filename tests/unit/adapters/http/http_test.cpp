#include "adapters/http/http.hpp"

#include "adapters/http/query.hpp"
#include "tests/http_request.hpp"
#include "tests/unit/adapters/http/fixture.hpp"

#include <atomic>
#include <future>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <thread>
#include <unistd.h>

namespace custos::http::http_tests {
namespace {

using namespace std::chrono_literals;
using test::echo;
using test::http_test;
using test::pki;
using test::raw_connection;

const handler echo_handler = [](request&& r, const responder& respond) { respond(echo(r)); };

TEST_F(http_test, keeps_one_connection_for_many_requests) {
  auto s = serve(echo_handler);
  auto c = connect();
  for (int i = 0; i < 5; ++i) {
    const auto r = c->send_wait(get(url_of(*s, "/a%20b?q=1")));
    ASSERT_TRUE(r.ok()) << r.failure().message;
    EXPECT_EQ(r->body, "GET /a b  nobody");
  }
  EXPECT_EQ(s->counters().accepted, 1U);
  EXPECT_EQ(s->counters().requests, 5U);
}

TEST_F(http_test, ends_a_connection_that_rests_for_too_long) {
  auto s = serve(echo_handler);
  auto c = connect([](client_options& o) { o.idle_timeout = 100ms; });
  ASSERT_TRUE(c->send_wait(get(url_of(*s))).ok());
  const auto deadline = std::chrono::steady_clock::now() + 10s;
  while (s->counters().connections != 0 && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(5ms);
  EXPECT_EQ(s->counters().connections, 0U) << "nobody has asked for anything";
  EXPECT_TRUE(c->send_wait(get(url_of(*s))).ok());
}

TEST_F(http_test, clients_of_one_identity_are_judged_each_by_itself) {
  const auto identity = pki_.issue("alice", false);
  auto first = connect([&](client_options& o) { o.identity = identity; });
  client_options wrong;
  wrong.trusted_pem = pki_.ca.pem();
  wrong.identity = identity;
  wrong.identity->private_key = *crypto::generate_p256();
  EXPECT_FALSE(client::create(pool_, wrong).ok()) << "the key is another one";
  const pki other;
  auto distrusting = connect([&](client_options& o) {
    o.identity = identity;
    o.trusted_pem = other.ca.pem();
  });
  auto s = serve(echo_handler);
  EXPECT_FALSE(distrusting->send_wait(get(url_of(*s))).ok());
  EXPECT_TRUE(first->send_wait(get(url_of(*s))).ok());
}

TEST_F(http_test, hands_over_the_client_certificate) {
  auto s = serve(echo_handler);
  auto c = connect([&](client_options& o) { o.identity = pki_.issue("alice", false); });
  const auto r = c->send_wait(get(url_of(*s)));
  ASSERT_TRUE(r.ok()) << r.failure().message;
  EXPECT_EQ(r->body, "GET /x  alice");
}

TEST_F(http_test, refuses_a_server_of_another_authority_or_name) {
  auto s = serve(echo_handler);
  const pki other;
  auto c = connect([&](client_options& o) { o.trusted_pem = other.ca.pem(); });
  const auto r = c->send_wait(get(url_of(*s)));
  ASSERT_FALSE(r.ok());
  EXPECT_EQ(r.failure().field, "server certificate");
  auto named = connect();
  const auto wrong = named->send_wait(get("https://localhost:" + std::to_string(s->port()) + "/"));
  ASSERT_FALSE(wrong.ok());
  EXPECT_EQ(wrong.failure().field, "server certificate");
}

TEST_F(http_test, accepts_exactly_the_pinned_certificate) {
  const auto identity = pki_.issue("pinned", true);
  auto s = serve(echo_handler, [&](server_options& o) { o.tls = identity; });
  const auto print =
      crypto::certificate_from_pem(as_bytes(identity.certificate_chain_pem))->fingerprint();
  auto good = connect([&](client_options& o) {
    o.trusted_pem.clear();
    o.pinned = {print};
  });
  EXPECT_TRUE(good->send_wait(get(url_of(*s))).ok());
  auto bad = connect([&](client_options& o) {
    o.trusted_pem.clear();
    o.pinned = {crypto::sha256_digest{}};
  });
  const auto r = bad->send_wait(get(url_of(*s)));
  ASSERT_FALSE(r.ok());
  EXPECT_EQ(r.failure().field, "server certificate");
}

TEST_F(http_test, body_over_the_limit_is413) {
  auto s = serve(echo_handler, [](server_options& o) { o.body_bytes_max = 1000; });
  auto c = connect();
  call big;
  big.method = "POST";
  big.url = url_of(*s);
  big.body = std::string(5000, 'x');
  const auto r = c->send_wait(big);
  ASSERT_TRUE(r.ok()) << r.failure().message;
  EXPECT_EQ(r->status, 413U);
  EXPECT_EQ(error_of(*r).code, errc::too_large);
}

TEST_F(http_test, a_dropped_responder_is500) {
  auto s = serve([](request&&, const responder&) {});
  const auto r = connect()->send_wait(get(url_of(*s)));
  ASSERT_TRUE(r.ok()) << r.failure().message;
  EXPECT_EQ(r->status, 500U);
}

TEST_F(http_test, a_late_handler_is503_and_its_answer_is_ignored) {
  std::vector<responder> kept;
  std::mutex mutex;
  auto s = serve(
      [&](request&&, const responder& respond) {
        const std::lock_guard guard(mutex);
        kept.push_back(respond);
      },
      [](server_options& o) { o.request_timeout = 50ms; });
  const auto r = connect()->send_wait(get(url_of(*s)));
  ASSERT_TRUE(r.ok()) << r.failure().message;
  EXPECT_EQ(r->status, 503U);
  const std::lock_guard guard(mutex);
  ASSERT_EQ(kept.size(), 1U);
  kept.front()(response{});
}

TEST_F(http_test, the_client_gives_up_at_its_deadline) {
  std::vector<responder> kept;
  std::mutex mutex;
  auto s = serve([&](request&&, const responder& respond) {
    const std::lock_guard guard(mutex);
    kept.push_back(respond);
  });
  auto c = get(url_of(*s));
  c.timeout = 100ms;
  const auto r = connect()->send_wait(c);
  ASSERT_FALSE(r.ok());
  EXPECT_EQ(r.failure().code, errc::timeout);
}

TEST_F(http_test, nobody_listening_is_unavailable) {
  std::uint16_t port = 0;
  { port = serve(echo_handler)->port(); }
  const auto r = connect()->send_wait(get("https://127.0.0.1:" + std::to_string(port) + "/"));
  ASSERT_FALSE(r.ok());
  EXPECT_EQ(r.failure().code, errc::unavailable);
}

TEST_F(http_test, a_stale_kept_connection_is_retried_only_where_safe) {
  auto s = serve(echo_handler, [](server_options& o) { o.idle_timeout = 30ms; });
  auto c = connect();
  ASSERT_TRUE(c->send_wait(get(url_of(*s))).ok());
  while (s->counters().connections != 0) // the server closes the idle connection
    std::this_thread::yield();
  const auto r = c->send_wait(get(url_of(*s)));
  ASSERT_TRUE(r.ok()) << r.failure().message;
  EXPECT_EQ(s->counters().accepted, 2U);
}

TEST_F(http_test, drain_lets_the_request_in_hand_end) {
  std::promise<responder> arrived;
  auto s = serve([&](request&&, const responder& respond) { arrived.set_value(respond); });
  auto c = connect();
  std::promise<result<response>> answered;
  c->send(get(url_of(*s)), [&](result<response> r) { answered.set_value(std::move(r)); });
  auto respond = arrived.get_future().get();
  std::thread drainer([&] { s->drain(5s); });
  response late;
  late.body = "done";
  respond(late);
  respond = nullptr;
  drainer.join();
  const auto r = answered.get_future().get();
  ASSERT_TRUE(r.ok()) << r.failure().message;
  EXPECT_EQ(r->body, "done");
  EXPECT_EQ(s->counters().connections, 0U);
}

TEST_F(http_test, malformed_requests_get_a_problem_and_are_counted) {
  auto s = serve(echo_handler, [](server_options& o) { o.tls.reset(); });
  EXPECT_NE(raw_connection(s->port()).say("NONSENSE\r\n\r\n").find("400"), std::string::npos);
  EXPECT_NE(raw_connection(s->port())
                .say("GET / HTTP/1.1\r\nHost: x\r\nA: " + std::string(40000, 'a') + "\r\n\r\n")
                .find("431"),
            std::string::npos);
  EXPECT_NE(raw_connection(s->port())
                .say("GET /a/../b HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
                .find("/problem+json"),
            std::string::npos);
  EXPECT_NE(raw_connection(s->port())
                .say("GET /%2fetc HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
                .find("400"),
            std::string::npos);
  EXPECT_EQ(s->counters().bad_requests, 4U);
}

TEST_F(http_test, pipelined_requests_are_answered_in_order) {
  auto s = serve(echo_handler, [](server_options& o) { o.tls.reset(); });
  const auto text = raw_connection(s->port()).say(
      "GET /1 HTTP/1.1\r\nHost: x\r\n\r\nGET /2 HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_LT(text.find("GET /1"), text.find("GET /2"));
  EXPECT_NE(text.find("GET /2"), std::string::npos);
}

TEST_F(http_test, many_pipelined_requests_that_are_refused_are_answered_one_by_one) {
  auto s = serve(echo_handler, [](server_options& o) { o.tls.reset(); });
  constexpr std::size_t many = 2000;
  std::string text;
  for (std::size_t i = 0; i < many; ++i)
    text += "GET /.. HTTP/1.1\r\nHost: x\r\n\r\n";
  text += "GET /end HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
  const auto answers = raw_connection(s->port()).say(text);
  std::size_t refused = 0;
  for (auto at = answers.find("HTTP/1.1 400 "); at != std::string::npos;
       at = answers.find("HTTP/1.1 400 ", at + 1))
    ++refused;
  EXPECT_EQ(refused, many);
  EXPECT_NE(answers.find("GET /end"), std::string::npos);
}

TEST_F(http_test, an_answer_of_many_records_arrives_whole) {
  std::string large;
  for (int i = 0; large.size() < 3'000'000; ++i)
    large += std::to_string(i) + ' ';
  auto s = serve([&](request&&, const responder& respond) {
    response r;
    r.body = large;
    respond(std::move(r));
  });
  const auto r = connect()->send_wait(get(url_of(*s)));
  ASSERT_TRUE(r.ok()) << r.failure().message;
  EXPECT_TRUE(r->body == large);
}

TEST_F(http_test, says_in_the_words_of_the_version_whether_it_stays_open) {
  auto s = serve(echo_handler, [](server_options& o) { o.tls.reset(); });
  const auto old = raw_connection(s->port()).say("GET /a HTTP/1.0\r\n\r\n");
  EXPECT_TRUE(old.starts_with("HTTP/1.0 200 OK\r\n")) << old;
  EXPECT_EQ(old.find("Connection:"), std::string::npos);
  const auto kept = raw_connection(s->port()).say(
      "GET /a HTTP/1.0\r\nConnection: keep-alive\r\n\r\nGET /b HTTP/1.0\r\n\r\n");
  EXPECT_NE(kept.find("Connection: keep-alive\r\n"), std::string::npos);
  EXPECT_NE(kept.find("GET /b"), std::string::npos);
  const auto closed =
      raw_connection(s->port()).say("GET /a HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_NE(closed.find("Connection: close\r\n"), std::string::npos);
  EXPECT_NE(closed.find("Cache-Control: no-store\r\n"), std::string::npos);
}

TEST_F(http_test, a_body_that_ends_early_is_no_request) {
  std::atomic<int> handled{0};
  auto s = serve(
      [&](request&& r, const responder& respond) {
        ++handled;
        respond(echo(r));
      },
      [](server_options& o) { o.tls.reset(); });
  raw_connection c(s->port());
  EXPECT_NE(c.say_last("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nabc").find("400"),
            std::string::npos);
  EXPECT_EQ(handled, 0);
}

TEST_F(http_test, a_slow_request_is_cut_off) {
  auto s = serve(echo_handler, [](server_options& o) {
    o.tls.reset();
    o.read_timeout = 50ms;
  });
  EXPECT_EQ(raw_connection(s->port()).say("GET / HT"), "");
}

TEST_F(http_test, a_silent_handshake_is_cut_off) {
  auto s = serve(echo_handler, [](server_options& o) { o.handshake_timeout = 50ms; });
  EXPECT_EQ(raw_connection(s->port()).rest(), "");
  while (s->counters().connections != 0) // the socket is closed before it is counted
    std::this_thread::yield();
  EXPECT_EQ(s->counters().handshake_failures, 1U);
}

/// Connections that the other end has not closed.
std::size_t count_open(const std::vector<int>& sockets) {
  std::size_t open = 0;
  for (const int fd : sockets) {
    char octet = 0;
    open += ::recv(fd, &octet, 1, MSG_PEEK | MSG_DONTWAIT) < 0 && errno == EAGAIN ? 1U : 0U;
  }
  return open;
}

// Handshakes that were begun and not gone on with kept a server from everybody else.
TEST_F(http_test, cve_2023_38200_ten_thousand_half_open_connections) {
  constexpr std::size_t many = 10'000;
  constexpr std::size_t at_once_max = 1'000;
  auto s = serve(echo_handler, [](server_options& o) {
    o.connections_max = at_once_max;
    o.handshake_timeout = 300ms;
  });
  rlimit files{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &files), 0);
  ASSERT_GE(files.rlim_max, many + 2 * at_once_max) << "raise the hard limit of open files";
  const rlimit before = files;
  files.rlim_cur = files.rlim_max;
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &files), 0);
  sockaddr_in a{};
  a.sin_family = AF_INET;
  a.sin_port = htons(s->port());
  a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  std::vector<int> sockets;
  for (std::size_t i = 0; i < many; ++i) {
    sockets.push_back(::socket(AF_INET, SOCK_STREAM, 0));
    ASSERT_GE(sockets.back(), 0) << i;
    ASSERT_EQ(::connect(sockets.back(), reinterpret_cast<const sockaddr*>(&a), sizeof a), 0) << i;
    const char hello[] = {0x16, 0x03, 0x01}; // the first octets of a ClientHello
    static_cast<void>(::send(sockets.back(), hello, sizeof hello, MSG_NOSIGNAL));
    if (i % 512 == 0) {
      EXPECT_LE(s->counters().connections, at_once_max);
    }
  }
  // All still held by the attacker; whoever comes now is served as soon as their time is over.
  auto c = connect();
  result<response> answer = make_error(errc::unavailable, "not asked yet");
  const auto until = std::chrono::steady_clock::now() + 20s;
  while (!answer && std::chrono::steady_clock::now() < until)
    answer = c->send_wait(get(url_of(*s)));
  EXPECT_TRUE(answer.ok()) << answer.failure().message;
  while (count_open(sockets) != 0 && std::chrono::steady_clock::now() < until)
    std::this_thread::yield();
  EXPECT_EQ(count_open(sockets), 0U) << "none of them outlives its time";
  auto counted = s->counters();
  while (counted.refused + counted.handshake_failures < many &&
         std::chrono::steady_clock::now() < until) {
    std::this_thread::yield(); // sockets are closed before they are counted
    counted = s->counters();
  }
  EXPECT_GE(counted.accepted, many);
  EXPECT_GE(counted.refused + counted.handshake_failures, many);
  for (const int fd : sockets)
    ::close(fd);
  EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
}

// A request that arrives an octet at a time is cut off, however busy it looks.
TEST_F(http_test, cve_2023_38200_a_request_that_drips) {
  auto s = serve(echo_handler, [](server_options& o) {
    o.tls.reset();
    o.read_timeout = 200ms;
  });
  const raw_connection dripping(s->port());
  const auto began = std::chrono::steady_clock::now();
  std::size_t sent = 0;
  while (dripping.drip("GET / HTTP/1.1\r\nHost: x\r\nA: ", sent++) &&
         std::chrono::steady_clock::now() - began < 10s)
    std::this_thread::yield();
  EXPECT_LT(std::chrono::steady_clock::now() - began, 10s);
  EXPECT_EQ(s->counters().requests, 0U);
}

// What was small on its way was large when it had been unpacked. Nothing is unpacked here: a body
// counts as it came, whatever it says of itself.
TEST_F(http_test, cve_2022_23951_nothing_is_unpacked) {
  std::promise<std::string> body;
  auto s = serve(
      [&](request&& r, const responder& respond) {
        body.set_value(std::string(r.body.view()));
        respond(response{});
      },
      [](server_options& o) {
        o.tls.reset();
        o.body_bytes_max = 64;
      });
  const std::string packed("\x1f\x8b\x08\0\0\0\0\0\0\x03\x03\0\0\0\0\0\0\0\0\0", 20);
  raw_connection(s->port()).say(
      "POST /p HTTP/1.1\r\nHost: x\r\nContent-Encoding: gzip\r\nContent-Length: 20"
      "\r\nConnection: close\r\n\r\n" +
      packed);
  EXPECT_EQ(body.get_future().get(), packed);
  // Nor may a body grow beyond the limit in pieces.
  std::string chunked = "POST /p HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n";
  for (int i = 0; i < 5; ++i)
    chunked += "10\r\n0123456789abcdef\r\n";
  EXPECT_NE(raw_connection(s->port()).say(chunked + "0\r\n\r\n").find("413"), std::string::npos);
}

TEST_F(http_test, expect_continue_is_answered) {
  auto s = serve(echo_handler, [](server_options& o) { o.tls.reset(); });
  const auto text = raw_connection(s->port()).say(
      "POST /p HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: "
      "2\r\nConnection: close\r\n\r\nhi");
  EXPECT_EQ(text.rfind("HTTP/1.1 100", 0), 0U);
  EXPECT_NE(text.find("POST /p hi"), std::string::npos);
}

TEST_F(http_test, head_has_no_body) {
  auto s = serve(echo_handler, [](server_options& o) { o.tls.reset(); });
  const auto text =
      raw_connection(s->port()).say("HEAD /p HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_NE(text.find("200 OK"), std::string::npos);
  EXPECT_NE(text.find("Content-Length: 15"), std::string::npos);
  EXPECT_EQ(text.substr(text.size() - 4), "\r\n\r\n");
}

TEST(problem, reads_back_as_the_same_error) {
  error e = field_error(errc::attestation_failed, "/quote", "the quote is for another challenge");
  e.check = "quote-binding";
  e.pcr = 7;
  e.event = 12;
  e.retryable = true;
  e.retry_after_s = 9;
  const auto back = error_of(problem(e));
  EXPECT_EQ(back.code, e.code);
  EXPECT_EQ(back.field, e.field);
  EXPECT_EQ(back.message, e.message);
  EXPECT_EQ(back.check, e.check);
  EXPECT_EQ(back.pcr, e.pcr);
  EXPECT_EQ(back.event, e.event);
  EXPECT_TRUE(back.retryable);
  EXPECT_EQ(back.retry_after_s, e.retry_after_s);
}

TEST(parse_url, takes_what_is_right_and_names_what_is_wrong) {
  const auto u = parse_url("https://[::1]:8443/a?b");
  ASSERT_TRUE(u.ok());
  EXPECT_EQ(u->host, "::1");
  EXPECT_EQ(u->port, 8443);
  EXPECT_EQ(u->path, "/a?b");
  EXPECT_EQ(parse_url("https://node")->port, 443);
  for (const auto* bad :
       {"", "node", "ftp://x", "https://", "https://a:0", "https://a:65536", "https://a:b",
        "http://example.org/", "https://[::1", "https://a b/", "https://u@h/", "https://h/\n"})
    EXPECT_FALSE(parse_url(bad).ok()) << bad;
}

// Dots and slashes in a name led to files of others. Here no path leads to a file, and what would
// climb is no path.
TEST(parse_request, trustee_74d74ed0_paths_that_climb) {
  const server_options limits;
  const auto path_of = [&](const std::string& target) {
    const auto r =
        parse_request(as_bytes("GET " + target + " HTTP/1.1\r\nHost: x\r\n\r\n"), limits);
    return r.ok() ? r->path : "refused: " + r.failure().field;
  };
  for (const std::string name : {"..",
                                 "../..",
                                 "..%2f",
                                 "..%2F..%2fetc%2fpasswd",
                                 "%2e%2e",
                                 "%2e%2e%2f",
                                 ".%2e",
                                 "%2E.",
                                 "vault/../../x",
                                 "vault%2f..%2f..",
                                 ".",
                                 "%2e",
                                 "",
                                 "%2f",
                                 "vault%2f%2fx",
                                 "a%00b",
                                 "a%0d%0ab",
                                 "%",
                                 "%2",
                                 "%zz"})
    EXPECT_EQ(path_of("/keys/v1/providers/" + name + "/generate"), "refused: path") << name;
  EXPECT_EQ(path_of("/keys/v1/providers/vault%2eold/generate"),
            "/keys/v1/providers/vault.old/generate");
  // Decoded once: what is left of it is a name like any other.
  EXPECT_EQ(path_of("/keys/v1/providers/..%252f/generate"), "/keys/v1/providers/..%2f/generate");
}

TEST(parse_request, limits_and_forms_without_a_socket) {
  server_options limits;
  limits.body_bytes_max = 10;
  const auto parse = [&](const std::string& text) { return parse_request(as_bytes(text), limits); };
  const auto good =
      parse("POST /a?b=c%20d HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\nX: y\r\n\r\nhi");
  ASSERT_TRUE(good.ok());
  EXPECT_EQ(good->query.at("b"), "c d");
  EXPECT_EQ(parse("GET /a?b=%2Fdev HTTP/1.1\r\nHost: x\r\n\r\n")->query.at("b"), "/dev");
  EXPECT_EQ(good->body, "hi");
  EXPECT_EQ(good->header_value("x"), "y");
  const auto sets = parse("GET /?a=1&b=2&a=3&a= HTTP/1.1\r\nHost: x\r\n\r\n");
  ASSERT_TRUE(sets.ok());
  EXPECT_EQ(values_of(*sets, "a"), (std::vector<std::string>{"1", "3", ""}));
  EXPECT_EQ(values_of(*sets, "b"), std::vector<std::string>{"2"});
  EXPECT_TRUE(values_of(*sets, "c").empty());
  for (const auto* bad :
       {"GET", "GET / HTTP/1.1\r\nHost: x\r\n", "GET /? HTTP/9.9\r\n\r\n",
        "GET /a%00 HTTP/1.1\r\nHost: x\r\n\r\n", "GET /a%2 HTTP/1.1\r\nHost: x\r\n\r\n",
        "POST /?a=1&a=2 HTTP/1.1\r\nHost: x\r\n\r\n", "GET //a HTTP/1.1\r\nHost: x\r\n\r\n",
        "GET x HTTP/1.1\r\nHost: x\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 11\r\n\r\nhello world"})
    EXPECT_FALSE(parse(bad).ok()) << bad;
}

} // namespace
} // namespace custos::http::http_tests
