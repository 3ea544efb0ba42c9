#include "adapters/http/proxy_header.hpp"

#include "adapters/http/addresses.hpp"
#include "adapters/text/characters.hpp"
#include "messages/bytes.hpp"

#include <algorithm>
#include <boost/endian/conversion.hpp>

namespace custos::http {

namespace {

namespace ip = boost::asio::ip;
using boost::endian::load_big_u16;

constexpr std::string_view proxy_signature("\r\n\r\n\0\r\nQUIT\n", 12);
constexpr std::size_t proxy_fixed_bytes = 16; ///< of version 2: signature, command, family, length
constexpr std::string_view proxy_word = "PROXY ";
constexpr std::string_view shortest_line = "PROXY UNKNOWN\r\n";
constexpr std::size_t longest_line_bytes = 107;

error no_proxy_header(const char* expected) {
  return make_error(errc::malformed,
                    std::string("expected a PROXY protocol header with ") + expected);
}

/// The next word of a line; words have one space between them.
std::string_view next_word(std::string_view& line) {
  const auto word = line.substr(0, line.find(' '));
  line.remove_prefix(std::min(word.size() + 1, line.size()));
  return word;
}

/// "PROXY TCP4 192.0.2.1 192.0.2.2 50000 443\r\n".
result<proxy_header> read_line(std::string_view come) {
  if (come.size() > longest_line_bytes)
    return no_proxy_header("at most 107 octets");
  if (!come.ends_with("\r\n"))
    return proxy_header{come.ends_with('\r') ? 1U : 2U, {}};
  auto line = come.substr(proxy_word.size(), come.size() - proxy_word.size() - 2);
  const auto family = next_word(line);
  if (family == "UNKNOWN")
    return proxy_header{};
  boost::system::error_code bad_source;
  boost::system::error_code bad_target;
  const auto source = ip::make_address(next_word(line), bad_source);
  const auto target = ip::make_address(next_word(line), bad_target);
  const auto port = text::number_of<std::uint16_t>(next_word(line));
  const auto target_port = text::number_of<std::uint16_t>(next_word(line));
  const bool v4 = family == "TCP4";
  if ((!v4 && family != "TCP6") || bad_source || bad_target || source.is_v4() != v4 ||
      target.is_v4() != v4 || !port || !target_port || !line.empty())
    return no_proxy_header("two addresses of its family and two ports");
  return proxy_header{0, address_text(source, *port)};
}

/// Source and target address, source and target port.
template <class Address>
result<proxy_header> read_addresses(std::string_view block) {
  typename Address::bytes_type source;
  if (block.size() < 2 * source.size() + 4)
    return no_proxy_header("the addresses of its family");
  std::copy_n(block.begin(), source.size(), source.begin());
  const auto port = load_big_u16(as_bytes(block.substr(2 * source.size())).data());
  return proxy_header{0, address_text(Address(source), port)};
}

result<proxy_header> read_binary(std::string_view come) {
  if (come.size() < proxy_fixed_bytes)
    return proxy_header{proxy_fixed_bytes - come.size(), {}};
  const auto size = proxy_fixed_bytes + load_big_u16(as_bytes(come.substr(14)).data());
  if (size > proxy_header_bytes_max)
    return make_error(errc::too_large, "expected a PROXY protocol header of at most 4096 octets");
  if (come.size() < size)
    return proxy_header{size - come.size(), {}};
  const auto command = static_cast<unsigned char>(come[12]);
  const auto family = static_cast<unsigned char>(come[13]);
  if (command == 0x20 || (command == 0x21 && family == 0)) // of its own, as to see if we live
    return proxy_header{};
  const auto block = come.substr(proxy_fixed_bytes, size - proxy_fixed_bytes);
  if (command == 0x21 && family == 0x11)
    return read_addresses<ip::address_v4>(block);
  if (command == 0x21 && family == 0x21)
    return read_addresses<ip::address_v6>(block);
  // The other valid pairs of family and transport, such as UNIX sockets and UDP, count as UNSPEC.
  if (command == 0x21 && (family >> 4U) <= 3 && (family & 0x0FU) <= 2)
    return proxy_header{};
  return no_proxy_header("version 2, a known command and a known address family");
}

} // namespace

result<proxy_header> read_proxy_header(std::string_view come) {
  if (proxy_signature.starts_with(come.substr(0, proxy_signature.size())) && !come.empty())
    return read_binary(come);
  if (!proxy_word.starts_with(come.substr(0, proxy_word.size())))
    return no_proxy_header("its signature");
  if (come.size() < shortest_line.size())
    return proxy_header{shortest_line.size() - come.size(), {}};
  return read_line(come);
}

} // namespace custos::http
