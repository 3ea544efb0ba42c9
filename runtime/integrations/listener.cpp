#include "runtime/integrations/listener.hpp"

#include "runtime/program/program.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <sys/stat.h>
#include <sys/un.h>

namespace custos::integrations {

namespace {

error cannot_listen(const std::string& address) {
  return make_error(errc::io_failure, "cannot listen on " + address + ": " + files::reason());
}

files::descriptor new_stream_socket(int family) {
  return files::descriptor(::socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

result<files::descriptor> bind_path(const std::string& path, unsigned mode) {
  sockaddr_un where{};
  where.sun_family = AF_UNIX;
  if (path.size() >= sizeof where.sun_path)
    return make_error(errc::invalid_argument, "expected a path of at most 107 bytes, not " + path);
  std::ranges::copy(path, where.sun_path);
  const auto* const address = reinterpret_cast<const sockaddr*>(&where);
  struct stat existing {};
  const bool is_stale = ::lstat(path.c_str(), &existing) == 0 && S_ISSOCK(existing.st_mode) &&
                        ::connect(new_stream_socket(AF_UNIX).get(), address, sizeof where) != 0 &&
                        errno == ECONNREFUSED;
  auto socket = new_stream_socket(AF_UNIX);
  if (!socket || (is_stale && ::unlink(path.c_str()) != 0) ||
      ::bind(socket.get(), address, sizeof where) != 0 || ::chmod(path.c_str(), mode) != 0)
    return cannot_listen(path);
  return socket;
}

result<files::descriptor> bind_loopback(const std::string& text) {
  const auto given = runtime::parse_listen(text).value_or(runtime::host_port());
  boost::system::error_code failed;
  const auto address = boost::asio::ip::make_address(given.host, failed);
  if (failed || !address.is_loopback() || given.port == 0)
    return make_error(errc::invalid_argument,
                      "expected the absolute path of a socket, or a loopback address and port "
                      "such as 127.0.0.1:290, not " +
                          text);
  const boost::asio::ip::tcp::endpoint where(address, given.port);
  auto socket = new_stream_socket(where.protocol().family());
  const int on = 1;
  if (!socket || ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
      ::bind(socket.get(), where.data(), static_cast<socklen_t>(where.size())) != 0)
    return cannot_listen(text);
  return socket;
}

} // namespace

result<files::descriptor> listen_locally(const std::string& address, unsigned mode) {
  CUSTOS_TRY(auto socket,
             address.starts_with('/') ? bind_path(address, mode) : bind_loopback(address));
  if (::listen(socket.get(), SOMAXCONN) != 0)
    return cannot_listen(address);
  return socket;
}

} // namespace custos::integrations
