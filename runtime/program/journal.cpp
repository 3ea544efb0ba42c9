#include "runtime/program/journal.hpp"

#include "adapters/octets/octets.hpp"
#include "adapters/text/printable.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <sys/socket.h>
#include <sys/un.h>

namespace custos::runtime {

namespace {

constexpr std::size_t value_bytes_max = 2048;

/// With its length in front, little-endian, a value may have any octets.
void add_field(std::string& out, std::string_view name, std::string_view value) {
  value = value.substr(0, value_bytes_max);
  out.append(name).append("\n");
  out += as_text(encode_number<8, byte_order::little>(value.size()));
  out.append(value).append("\n");
}

/// Letters, digits and underscores.
std::string field_name(std::string_view name) {
  std::string out = "CUSTOS_";
  for (const char c : name)
    out += c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c >= '0' && c <= '9' ? c : '_';
  return out;
}

} // namespace

std::string journal_entry(std::string_view program, log_level level, std::string_view event,
                          std::initializer_list<log_field> fields) {
  constexpr std::array<std::string_view, 4> priorities{"7", "6", "4", "3"}; // RFC 5424, 6.2.1
  std::string message(event);
  for (const auto& f : fields)
    message.append(" ").append(f.name).append("=").append(f.value);
  std::string out;
  // People read MESSAGE; the other fields keep the exact values for programs.
  add_field(out, "MESSAGE", text::printable(message, value_bytes_max - text::cut_mark.size()));
  add_field(out, "PRIORITY", priorities.at(static_cast<std::size_t>(level)));
  add_field(out, "SYSLOG_IDENTIFIER", program);
  add_field(out, "CUSTOS_EVENT", event);
  for (const auto& f : fields)
    add_field(out, field_name(f.name), f.value);
  return out;
}

bool send_to_journal(std::string_view entry, const char* socket) {
  // One for the process; it is never closed, since any thread may log until the end.
  static const int from = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  sockaddr_un to{};
  to.sun_family = AF_UNIX;
  std::strncpy(to.sun_path, socket, sizeof(to.sun_path) - 1);
  return ::sendto(from, entry.data(), entry.size(), MSG_DONTWAIT | MSG_NOSIGNAL,
                  reinterpret_cast<const sockaddr*>(&to),
                  sizeof(to)) == static_cast<ssize_t>(entry.size());
}

} // namespace custos::runtime
