// What the client makes of answers that a server of ours never gives, and of names.

#include "adapters/http/patient_client.hpp"
#include "tests/unit/adapters/http/fixture.hpp"
#include "tests/unit/adapters/net/loopback.hpp"

#include <atomic>
#include <boost/asio.hpp>
#include <future>
#include <thread>

namespace custos::http {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;

/// Plain HTTP on loopback: answers each request with the next of the given texts, and ends the
/// connection after the last, or instead of an answer that is empty.
class scripted_server {
public:
  explicit scripted_server(std::vector<std::string> answers)
      : answers_(std::move(answers)),
        acceptor_(context_, tcp::endpoint(asio::ip::address_v4::loopback(), 0)) {
    accept();
    thread_ = std::thread([this] { context_.run(); });
  }
  ~scripted_server() {
    context_.stop();
    thread_.join();
  }
  scripted_server(const scripted_server&) = delete;
  scripted_server& operator=(const scripted_server&) = delete;

  [[nodiscard]] std::string url() const {
    return "http://127.0.0.1:" + std::to_string(acceptor_.local_endpoint().port()) + "/x";
  }
  [[nodiscard]] std::size_t requests() const { return requests_; }

private:
  void accept() {
    acceptor_.async_accept([this](const boost::system::error_code& failed, tcp::socket s) {
      if (!failed)
        serve(std::make_shared<tcp::socket>(std::move(s)), std::make_shared<std::string>());
      accept();
    });
  }
  void serve(const std::shared_ptr<tcp::socket>& s, const std::shared_ptr<std::string>& heard) {
    asio::async_read_until(
        *s, asio::dynamic_buffer(*heard), "\r\n\r\n",
        [this, s, heard](const boost::system::error_code& failed, std::size_t size) {
          if (failed)
            return;
          heard->erase(0, size);
          const auto next = requests_++;
          if (next >= answers_.size() || answers_[next].empty())
            return;
          boost::system::error_code ignored;
          asio::write(*s, asio::buffer(answers_[next]), ignored);
          if (next + 1 < answers_.size())
            serve(s, heard);
        });
  }

  std::vector<std::string> answers_;
  asio::io_context context_;
  tcp::acceptor acceptor_;
  std::atomic<std::size_t> requests_{0};
  std::thread thread_;
};

const std::string the_answer = "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\ndone";
const std::string hints = "HTTP/1.1 103 Early Hints\r\nLink: </x>; rel=preload\r\n\r\n";

std::string times(std::size_t n, const std::string& text) {
  std::string out;
  for (std::size_t i = 0; i < n; ++i)
    out += text;
  return out;
}

class http_client_test : public test::http_test {
protected:
  struct outcome {
    result<response> answer;
    std::string pieces;
  };
  /// `streamed`: the body comes piece by piece.
  outcome ask(const std::shared_ptr<client>& c, const scripted_server& s, bool streamed) {
    auto pieces = std::make_shared<std::string>();
    auto wish = get(s.url());
    if (streamed)
      wish.on_piece = [pieces](std::string_view piece) {
        pieces->append(piece);
        return true;
      };
    auto told = c->send_wait(std::move(wish));
    return {std::move(told), *pieces};
  }
};

TEST_F(http_client_test, an_interim_answer_is_not_the_answer) { // RFC 9110, 15.2
  for (const auto& before :
       {hints, std::string("HTTP/1.1 100 Continue\r\n\r\n"),
        std::string("HTTP/1.1 102 Processing\r\nContent-Length: 9\r\n\r\n"), times(16, hints)})
    for (const bool streamed : {false, true}) {
      const scripted_server s({before + the_answer, before + the_answer});
      const auto c = connect();
      for (int i = 0; i < 2; ++i) { // the second time on the same connection
        const auto told = ask(c, s, streamed);
        ASSERT_TRUE(told.answer.ok()) << before << told.answer.failure().message;
        EXPECT_EQ(told.answer->status, 200U);
        EXPECT_EQ(streamed ? told.pieces : told.answer->body, "done") << before;
      }
    }
}

TEST_F(http_client_test, interim_answers_without_end_are_none) {
  for (const bool streamed : {false, true}) {
    const scripted_server s({times(17, hints) + the_answer});
    const auto told = ask(connect(), s, streamed);
    ASSERT_FALSE(told.answer.ok());
    EXPECT_EQ(told.answer.failure().code, errc::unavailable);
    EXPECT_NE(told.answer.failure().message.find("interim"), std::string::npos);
    EXPECT_EQ(told.pieces, "");
  }
}

TEST_F(http_client_test, another_protocol_is_no_answer) { // RFC 9110, 15.2.2
  for (const bool streamed : {false, true}) {
    const scripted_server s(
        {"HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\n\r\n" + the_answer});
    const auto told = ask(connect(), s, streamed);
    ASSERT_FALSE(told.answer.ok());
    EXPECT_EQ(told.answer.failure().code, errc::unavailable);
    EXPECT_NE(told.answer.failure().message.find("protocol"), std::string::npos);
  }
}

// The server has begun with the request: to send it once more might do it twice.
TEST_F(http_client_test, a_request_with_an_interim_answer_is_not_sent_again) {
  const scripted_server s({the_answer, "HTTP/1.1 100 Continue\r\n\r\n"});
  const auto c = connect();
  ASSERT_TRUE(ask(c, s, false).answer.ok());
  auto put = get(s.url());
  put.method = "PUT";
  EXPECT_FALSE(c->send_wait(std::move(put)).ok());
  EXPECT_EQ(s.requests(), 2U);
}

// Its deadline is a timer of the thread that it began on. Another thread would use the same call
// while that timer is due.
TEST_F(http_client_test, a_call_that_is_sent_again_stays_on_its_thread) {
  const scripted_server s({the_answer, "", the_answer});
  const auto c = connect();
  std::array<std::thread::id, 2> threads;
  for (auto& one : threads) {
    std::promise<result<response>> answered;
    c->send(get(s.url()), [&](result<response> r) {
      one = std::this_thread::get_id();
      answered.set_value(std::move(r));
    });
    const auto answer = answered.get_future().get();
    ASSERT_TRUE(answer.ok()) << answer.failure().message;
  }
  EXPECT_EQ(s.requests(), 3U);
  EXPECT_EQ(threads[0], threads[1]);
}

TEST_F(http_client_test, a_patient_client_reaches_a_server_that_first_closed_the_connection) {
  asio::io_context context;
  tcp::acceptor standby(context, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
  const auto port = standby.local_endpoint().port();
  client_options options;
  options.trusted_pem = pki_.ca.pem();
  std::promise<result<response>> answered;
  create_patient_client(pool_, options)
      .value()
      ->send(get("https://127.0.0.1:" + std::to_string(port) + "/x"),
             [&](result<response> r) { answered.set_value(std::move(r)); });
  standby.accept().close();
  standby.close();
  const auto active =
      serve([](request&& got, const responder& respond) { respond(test::echo(got)); },
            [port](server_options& o) { o.port = port; });
  const auto answer = answered.get_future().get();
  ASSERT_TRUE(answer.ok()) << answer.failure().message;
  EXPECT_EQ(answer->status, 200U);
}

class http_names_test : public test::http_test {
protected:
  http_names_test() {
    crypto::certificate_request r;
    r.common_name = "two";
    r.dns_names = {"two.test"};
    r.server_auth = true;
    r.not_before = test::year_2020;
    r.not_after = test::year_2100;
    const auto key = *crypto::generate_p256();
    server_ = serve([](request&& got, const responder& respond) { respond(test::echo(got)); },
                    [&](server_options& o) {
                      const auto own = crypto::issue_certificate(r, key, pki_.ca_key, &pki_.ca);
                      o.tls = tls_identity{own->pem(), key};
                    });
    const net::addresses both{net::test::address("127.0.0.2"), net::test::address("127.0.0.1")};
    net::test::set_names(
        pool_, 2, {{"two.test", both}, {"two.test.", both}, {"other.test.", both}, {".", both}});
  }
  result<response> ask(const std::string& host, std::chrono::milliseconds connect_timeout) {
    return connect([&](client_options& o) { o.connect_timeout = connect_timeout; })
        ->send_wait(get("https://" + host + ":" + std::to_string(server_->port()) + "/x"));
  }

  std::unique_ptr<server> server_;
};

constexpr std::chrono::seconds patience{20};

TEST_F(http_names_test, are_reached_when_one_address_answers) {
  const net::test::silent_address silent("127.0.0.2", server_->port());
  const auto answer = ask("two.test", patience);
  ASSERT_TRUE(answer.ok()) << answer.failure().message;
  EXPECT_EQ(answer->status, 200U);
}

TEST_F(http_names_test, are_given_up_in_time) {
  const net::test::silent_address one("127.0.0.2", server_->port());
  const auto began = std::chrono::steady_clock::now();
  const auto answer = ask("two.test", std::chrono::milliseconds(1)); // before the next address
  ASSERT_FALSE(answer.ok());
  EXPECT_EQ(answer.failure().code, errc::unavailable);
  EXPECT_NE(answer.failure().message.find("connecting to"), std::string::npos);
  EXPECT_LT(std::chrono::steady_clock::now() - began, std::chrono::seconds(5));
}

// RFC 6066, 3: without the dot, which belongs to the DNS alone
TEST_F(http_names_test, are_absolute_with_a_dot) {
  EXPECT_TRUE(ask("two.test.", patience).ok());
  for (const auto* const other : {"other.test.", "."}) {
    const auto answer = ask(other, patience);
    ASSERT_FALSE(answer.ok()) << other;
    EXPECT_NE(answer.failure().code, errc::unavailable) << answer.failure().message;
  }
}

} // namespace
} // namespace custos::http
