#include "runtime/program/health_check.hpp"

#include <gtest/gtest.h>

namespace custos::runtime {

TEST(health_check, says_whether_it_serves_and_no_more) {
  bool serves = true;
  const auto handle = with_health_check([&] { return serves; },
                                        [](http::request&&, const http::responder& respond) {
                                          http::response r;
                                          r.status = 404;
                                          respond(std::move(r));
                                        });
  const auto ask = [&](const std::string& method, const std::string& path) {
    http::request r;
    r.method = method;
    r.path = path;
    http::response out;
    handle(std::move(r), [&](http::response a) { out = std::move(a); });
    return out;
  };
  EXPECT_EQ(ask("GET", "/healthz").status, 200U);
  EXPECT_EQ(ask("HEAD", "/healthz").status, 200U);
  EXPECT_EQ(ask("POST", "/healthz").status, 404U);
  EXPECT_EQ(ask("GET", "/healthz/x").status, 404U);
  serves = false;
  const auto ill = ask("GET", "/healthz");
  EXPECT_EQ(ill.status, 503U);
  EXPECT_EQ(ill.body, R"({"status":"unavailable"})");
  EXPECT_TRUE(ill.headers.empty());
}

} // namespace custos::runtime
