#include "adapters/http/trusted_proxies.hpp"

#include "adapters/http/addresses.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <strings.h>

namespace custos::http {

namespace {

namespace ip = boost::asio::ip;

std::optional<ip::address> address_of(std::string_view text) {
  boost::system::error_code failed;
  const auto out = ip::make_address(text, failed);
  return failed ? std::nullopt : std::optional(plain_address(out));
}

/// An address with its port or without: "192.0.2.1:443", "[2001:db8::1]:443", "2001:db8::1".
std::optional<ip::address> address_of_hop(std::string_view text) {
  text = text::trimmed(text, " \t\"");
  if (text.empty())
    return std::nullopt;
  if (text.front() == '[')
    return address_of(text.substr(1, text.find(']') - 1));
  return address_of(std::count(text.begin(), text.end(), ':') == 1 ? text.substr(0, text.find(':'))
                                                                   : text);
}

} // namespace

result<trusted_proxies> trusted_proxies::read(const std::vector<std::string>& texts) {
  trusted_proxies out;
  for (const std::string_view one : texts) {
    const auto slash = one.find('/');
    const auto base = address_of(one.substr(0, slash));
    const unsigned short bits_max = base && base->is_v4() ? 32 : 128;
    const auto bits = slash == std::string_view::npos
                          ? std::optional(bits_max)
                          : text::number_of<unsigned short>(one.substr(slash + 1));
    if (!base || !bits || *bits > bits_max)
      return field_error(errc::invalid_argument, "trusted-proxies",
                         "expected addresses and networks such as 10.0.0.0/8, not " +
                             std::string(one));
    out.networks_.push_back({*base, *bits});
  }
  return out;
}

bool trusted_proxies::has(const ip::address& address) const {
  const auto one = plain_address(address);
  return std::any_of(networks_.begin(), networks_.end(), [&one](const network& n) {
    if (one.is_v4() != n.base.is_v4())
      return false;
    if (one.is_v4())
      return ip::network_v4(one.to_v4(), n.prefix_bits).canonical() ==
             ip::network_v4(n.base.to_v4(), n.prefix_bits).canonical();
    return ip::network_v6(one.to_v6(), n.prefix_bits).canonical() ==
           ip::network_v6(n.base.to_v6(), n.prefix_bits).canonical();
  });
}

bool trusted_proxies::has(std::string_view remote) const {
  const auto address = address_of(remote.substr(0, remote.rfind(':')));
  return address && has(*address);
}

std::string trusted_proxies::client_of(const request& from, std::string proxy) const {
  for (auto field = from.headers.rbegin(); field != from.headers.rend(); ++field) {
    if (strcasecmp(field->name.c_str(), "X-Forwarded-For") != 0)
      continue;
    for (std::string_view rest = field->value; !rest.empty();) {
      const auto comma = rest.rfind(',');
      const auto hop = address_of_hop(rest.substr(comma == std::string_view::npos ? 0 : comma + 1));
      if (!hop)
        return proxy;
      proxy = hop->to_string() + ":0";
      if (!has(*hop))
        return proxy;
      rest = rest.substr(0, comma == std::string_view::npos ? 0 : comma);
    }
  }
  return proxy;
}

} // namespace custos::http
