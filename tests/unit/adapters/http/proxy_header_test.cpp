#include "adapters/http/proxy_header.hpp"

#include <gtest/gtest.h>

namespace custos::http {

namespace {

constexpr std::string_view signature("\r\n\r\n\0\r\nQUIT\n", 12);

/// A header of version 2.
std::string binary(int command, int family, const std::string& rest) {
  std::string out(signature);
  for (const auto octet : {command, family, static_cast<int>(rest.size() >> 8U),
                           static_cast<int>(rest.size() & 0xffU)})
    out += static_cast<char>(octet);
  return out + rest;
}

const std::string v4_addresses("\xc0\x00\x02\x07\xc0\x00\x02\x01\xc3\x50\x01\xbb", 12);

/// Takes it as a socket does: never more than what is said to be missing.
result<proxy_header> take(std::string_view stream, std::size_t* taken = nullptr) {
  std::size_t have = 0;
  for (;;) {
    auto r = read_proxy_header(stream.substr(0, have));
    if (taken != nullptr)
      *taken = have;
    if (!r || r->missing == 0 || have + r->missing > stream.size())
      return r;
    have += r->missing;
  }
}

} // namespace

TEST(proxy_header, says_whose_the_connection_is) {
  const std::string tls = "\x16\x03\x01 and what follows";
  for (const auto& [header, client] : std::vector<std::pair<std::string, std::string>>{
           {"PROXY TCP4 192.0.2.7 192.0.2.1 50000 443\r\n", "192.0.2.7:50000"},
           {"PROXY TCP6 2001:db8::7 2001:db8::1 1 443\r\n", "2001:db8::7:1"},
           {"PROXY TCP6 ::ffff:192.0.2.7 ::1 1 443\r\n", "192.0.2.7:1"},
           {"PROXY UNKNOWN\r\n", ""},
           {"PROXY UNKNOWN ffff::1 ffff::2 1 2\r\n", ""},
           {binary(0x21, 0x11, v4_addresses), "192.0.2.7:50000"},
           {binary(0x21, 0x11, v4_addresses + std::string("\x03\x00\x04\x01\x02\x03\x04", 7)),
            "192.0.2.7:50000"},
           {binary(0x21, 0x21,
                   std::string(15, '\0') + '\x01' + std::string(18, '\0') +
                       std::string("\x01\x00", 2)),
            "::1:0"},
           {binary(0x20, 0x11, v4_addresses), ""},
           {binary(0x20, 0x00, ""), ""},
           {binary(0x21, 0x12, v4_addresses), ""},
           {binary(0x21, 0x22, std::string(36, 'a')), ""},
           {binary(0x21, 0x31, std::string(216, 'a')), ""},
           {binary(0x21, 0x32, std::string(216, 'a')), ""},
           {binary(0x21, 0x00, ""), ""}}) {
    std::size_t taken = 0;
    const auto r = take(header + tls, &taken);
    ASSERT_TRUE(r.ok()) << header << r.failure().message;
    EXPECT_EQ(r->missing, 0U) << header;
    EXPECT_EQ(r->client, client) << header;
    EXPECT_EQ(taken, header.size()) << "not an octet of what follows: " << header;
  }
}

TEST(proxy_header, refuses_what_is_none) {
  for (const auto& header : std::vector<std::string>{
           "GET / HTTP/1.1\r\nHost: x\r\n\r\n", "PROXY TCP4 192.0.2.7 192.0.2.1 50000\r\n",
           "PROXY TCP4 192.0.2.7 192.0.2.1 50000 443 1\r\n",
           "PROXY TCP4  192.0.2.7 192.0.2.1 50000 443\r\n",
           "PROXY TCP4 192.0.2.7 192.0.2.1 65536 443\r\n",
           "PROXY TCP4 192.0.2.7 192.0.2.1 -1 443\r\n",
           "PROXY TCP4 2001:db8::7 2001:db8::1 50000 443\r\n",
           "PROXY TCP6 192.0.2.7 192.0.2.1 50000 443\r\n",
           "PROXY UDP4 192.0.2.7 192.0.2.1 50000 443\r\n",
           "PROXY TCP4 " + std::string(200, '1') + "\r\n", binary(0x11, 0x11, v4_addresses),
           binary(0x22, 0x11, v4_addresses), binary(0x21, 0x13, v4_addresses),
           binary(0x21, 0x41, std::string(216, 'a')), binary(0x21, 0x11, v4_addresses.substr(1)),
           binary(0x21, 0x21, v4_addresses),
           binary(0x21, 0x11, v4_addresses + std::string(proxy_header_bytes_max, 'a'))})
    EXPECT_FALSE(take(header).ok()) << header;
}

} // namespace custos::http
