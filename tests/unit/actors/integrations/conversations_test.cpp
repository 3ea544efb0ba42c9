#include "tests/conversations.hpp"

#include "adapters/octets/octets.hpp"

#include <gmock/gmock.h>

namespace custos::integrations {
namespace {

using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

class transit_test : public testing::Test {
protected:
  test::modelled_agent agent;
  transit_service service{test::transit_over(agent)};

  static std::string head(const std::string& path) {
    return "PUT /v1/transit/" + path + " HTTP/1.1\r\nHost: h\r\nX-Vault-Token: app.secret\r\n";
  }
  static std::string request(const std::string& path, const std::string& body) {
    return head(path) + "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
  }
  std::string send(const std::string& input, std::size_t piece_bytes = 4096) {
    return test::converse(*service.accept(), input, piece_bytes);
  }
};

TEST_F(transit_test, serves_pipelined_and_chunked_requests_in_pieces_of_any_size) {
  const auto input = head("datakey/wrapped/k") +
                     "Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n" +
                     request("keys/k", "");
  for (std::size_t piece = 1; piece <= input.size(); ++piece)
    EXPECT_THAT(send(input, piece), AllOf(StartsWith("HTTP/1.1 200"), HasSubstr("HTTP/1.1 404")));
}

TEST_F(transit_test, keeps_a_large_body_only_for_a_caller_with_a_token) {
  const auto unfinished = "Content-Length: 500000\r\n\r\n" + std::string(50000, ' ');
  EXPECT_EQ(send(head("encrypt/k") + unfinished), "");
  EXPECT_THAT(send("PUT /v1/transit/encrypt/k HTTP/1.1\r\nHost: h\r\n" + unfinished),
              StartsWith("HTTP/1.1 403"));
}

TEST_F(transit_test, lets_a_waiting_client_continue) {
  EXPECT_EQ(send(head("encrypt/k") + "Expect: 100-continue\r\nContent-Length: 9\r\n\r\n{", 1),
            "HTTP/1.1 100 Continue\r\n\r\n");
}

TEST_F(transit_test, refuses_to_encrypt_with_another_version) {
  EXPECT_THAT(send(request("encrypt/k", R"({"plaintext":"","key_version":1})")),
              StartsWith("HTTP/1.1 400"));
}

TEST_F(transit_test, refuses_bad_requests_without_calling_the_agent) {
  for (const auto& input : {request("encrypt/k", "{"), request("encrypt/k", R"({"plaintext":"*"})"),
                            request("encrypt/k", R"({"plaintext":"","batch_input":[{}]})"),

                            request("encrypt/a/b", R"({"plaintext":""})"),
                            request("datakey/wrapped/k", R"({"bits":7})"),
                            request("decrypt/k", R"({"ciphertext":"vault:v1:AAAA"})")})
    EXPECT_THAT(send(input), StartsWith("HTTP/1.1 400")) << input;
  EXPECT_THAT(send(head("encrypt/k") + "Content-Length: 9999999\r\n\r\n"), HasSubstr(" 413 "));
  EXPECT_THAT(
      send(head("encrypt/k") + "Transfer-Encoding: chunked\r\n\r\n1;" + std::string(99999, 'x')),
      HasSubstr(" 413 "));
  EXPECT_TRUE(agent.calls.empty());
}

class kms_test : public testing::Test {
protected:
  test::modelled_agent agent;
  kms_service service{test::kms_over(agent)};
  const std::string prefix = "/v2.KeyManagementService/";
  const std::string seed_request = "\x0a\x04seed";

  static std::string frame(std::uint8_t type, std::uint8_t flags, std::uint32_t stream,
                           byte_view payload) {
    octet_writer out;
    out.number(payload.size(), 3)(type, flags, stream, payload);
    return std::string(as_text(out.view()));
  }
  /// The headers are POST, http, an authority and the path, by HPACK's static table.
  [[nodiscard]] std::string call(const std::string& method, const std::string& message) const {
    octet_writer headers;
    headers.octets(as_bytes("\x83\x86\x01\x01h\x04")).part(as_bytes(prefix + method), 1);
    return frame(1, 4, 1, headers.view()) +
           frame(0, 1, 1, octet_writer().part(as_bytes(message), 5).view());
  }
  std::string send(const std::string& frames) {
    return test::converse(*accept_grpc(std::bind_front(&kms_service::serve, &service)),
                          "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, {}) + frames);
  }
};

TEST_F(kms_test, status_comes_from_memory_and_a_refusal_is_an_error) {
  EXPECT_FALSE(service.serve(prefix + "Status", {}));
  const auto key_id = *service.check();
  EXPECT_THAT(send(call("Encrypt", seed_request)), HasSubstr(key_id));
  agent.refuses = true;
  agent.time += kms_cache_s;
  EXPECT_THAT(send(call("Status", "")), HasSubstr(key_id));
  EXPECT_FALSE(service.check());
  EXPECT_EQ(service.serve(prefix + "Status", {}).failure().code, errc::forbidden);
  EXPECT_THAT(send(call("Status", "")), Not(HasSubstr(key_id)));
}

TEST_F(kms_test, checks_rarely_open_the_key) {
  for (std::int64_t i = 0; i <= kms_key_check_s; ++i, ++agent.time)
    ASSERT_TRUE(service.check());
  EXPECT_EQ(agent.calls["decrypt"], 1);
}

TEST_F(kms_test, skips_a_cancelled_call) {
  send(call("Encrypt", seed_request) + frame(3, 0, 1, encode_number<4>(8)));
  EXPECT_TRUE(agent.calls.empty());
}

TEST_F(kms_test, refuses_version_1_and_damaged_messages) {
  EXPECT_EQ(service.serve("/v1beta1.KeyManagementService/Version", {}).failure().code,
            errc::unsupported);
  EXPECT_EQ(service.serve(prefix + "Decrypt", as_bytes("\x0a\x7f")).failure().code,
            errc::malformed);
  EXPECT_FALSE(service.serve(prefix + "Encrypt", {}));
}

} // namespace
} // namespace custos::integrations
