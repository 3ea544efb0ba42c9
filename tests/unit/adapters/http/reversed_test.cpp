#include "adapters/http/reversed.hpp"
#include "tests/unit/adapters/http/fixture.hpp"

#include <future>
#include <mutex>

namespace custos::http::test {
namespace {

using namespace std::chrono_literals;

class reversed_test : public http_test {
protected:
  ~reversed_test() override {
    host_.reset();
    listener_.reset();
    pool_.stop();
  }

  void listen(std::uint16_t port = 0) {
    server_options o;
    o.tls = pki_.issue("server", true);
    o.port = port;
    listener_ = *server::listen(pool_, std::move(o),
                                [](request&& r, const responder& respond) { respond(echo(r)); });
    const auto find = [this](const crypto::certificate& peer, std::string_view remote) {
      EXPECT_NE(remote.find(':'), std::string_view::npos);
      return peer.common_name() == "host" ? caller_ : nullptr;
    };
    ASSERT_TRUE(accept_reversed(*listener_, pki_.issue("manager", false), find).ok());
    listener_->start();
  }

  /// Starts a server that accepts only a peer named `manager`. It never answers the path /hang.
  void connect_host(const std::string& name = "host", const std::string& manager = "manager") {
    reversed_server_options o;
    o.url = url_of(*listener_, "");
    o.identity = pki_.issue(name, true);
    o.check_peer = [manager](const crypto::certificate& peer, const auto&) -> result<void> {
      if (peer.common_name() == manager)
        return {};
      return make_error(errc::forbidden, "unknown manager");
    };
    o.report = [this](const result<void>& state) {
      std::call_once(reported_, [&] { problem_.set_value(state ? "" : state.failure().message); });
    };
    host_ = *reversed_server::start(pool_, std::move(o), [this](request&& r, responder respond) {
      r.path == "/hang" ? hanging_.set_value(std::move(respond)) : respond(echo(r));
    });
  }

  std::string ask(std::chrono::milliseconds timeout = 30s) {
    auto c = get("/x");
    c.timeout = timeout;
    const auto answer = caller_->send_wait(std::move(c));
    return answer ? answer->body : answer.failure().message;
  }

  std::shared_ptr<client> caller_ = create_reversed_client(pool_, "the host");
  std::unique_ptr<server> listener_;
  std::unique_ptr<reversed_server> host_;
  std::promise<responder> hanging_;
  std::once_flag reported_;
  std::promise<std::string> problem_;
};

TEST_F(reversed_test, the_host_sees_the_managers_certificate_and_other_clients_the_servers) {
  listen();
  connect_host();
  EXPECT_EQ(ask(), "GET /x  manager");
  EXPECT_EQ(ask(), "GET /x  manager");
  EXPECT_EQ(listener_->counters().accepted, 1U);
  EXPECT_EQ(connect()->send_wait(get(url_of(*listener_)))->body, "GET /x  nobody");
}

TEST_F(reversed_test, a_call_without_a_connection_ends_at_its_timeout) {
  EXPECT_TRUE(ask(20ms).starts_with("the host is not connected"));
}

TEST_F(reversed_test, a_slow_call_does_not_hold_up_the_next_one) {
  listen();
  connect_host();
  std::promise<std::string> slow;
  caller_->send(get("/hang"), [&](const result<response>& r) { slow.set_value(r ? r->body : ""); });
  const auto respond = hanging_.get_future().get();
  EXPECT_EQ(ask(), "GET /x  manager");
  response late;
  late.body = "late";
  respond(late);
  EXPECT_EQ(slow.get_future().get(), "late");
  EXPECT_EQ(ask(), "GET /x  manager");
}

TEST_F(reversed_test, the_host_reconnects_to_a_restarted_listener) {
  listen();
  connect_host();
  EXPECT_EQ(ask(), "GET /x  manager");
  const auto port = listener_->port();
  listener_->drain(30s);
  listener_.reset();
  caller_ = create_reversed_client(pool_, "the host");
  problem_.get_future().wait(); // The port is closed once the host has been refused.
  listen(port);
  EXPECT_EQ(ask(), "GET /x  manager");
}

TEST_F(reversed_test, two_hosts_with_one_identity_get_no_call) {
  listen();
  connect_host();
  const auto original = std::move(host_);
  connect_host();
  EXPECT_NE(problem_.get_future().get().find("closes every connection"), std::string::npos);
  EXPECT_TRUE(ask().starts_with("two machines connect"));
}

TEST_F(reversed_test, an_unknown_host_gets_no_call) {
  listen();
  connect_host("stranger");
  EXPECT_NE(problem_.get_future().get().find("closes every connection"), std::string::npos);
  EXPECT_TRUE(ask(20ms).starts_with("the host is not connected"));
}

TEST_F(reversed_test, the_host_answers_no_unknown_manager) {
  listen();
  connect_host("host", "another");
  EXPECT_EQ(problem_.get_future().get(), "unknown manager");
  EXPECT_FALSE(ask(200ms).starts_with("GET"));
}

TEST_F(reversed_test, an_ordinary_server_is_reported) {
  listener_ = serve([](request&& r, const responder& respond) { respond(echo(r)); });
  connect_host();
  EXPECT_NE(problem_.get_future().get().find("does not accept connections"), std::string::npos);
}

} // namespace
} // namespace custos::http::test
