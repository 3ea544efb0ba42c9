#include "runtime/program/notify.hpp"

#include "adapters/files/descriptor.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <sys/socket.h>
#include <sys/un.h>

namespace custos::runtime {

bool notify_service_manager(std::string_view state) {
  const char* const told = std::getenv("NOTIFY_SOCKET"); // NOLINT(concurrency-mt-unsafe)
  if (told == nullptr)
    return true;
  const std::string_view path = told;
  sockaddr_un where{};
  where.sun_family = AF_UNIX;
  if (path.size() < 2 || path.size() >= sizeof where.sun_path ||
      (path.front() != '/' && path.front() != '@'))
    return false;
  std::copy(path.begin(), path.end(), where.sun_path);
  if (path.front() == '@')
    where.sun_path[0] = '\0'; // an abstract name (unix(7))
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  const files::descriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!socket)
    return false;
  const auto sent = ::sendto(socket.get(), state.data(), state.size(), MSG_NOSIGNAL,
                             reinterpret_cast<const sockaddr*>(&where), size);
  return sent == static_cast<ssize_t>(state.size());
}

} // namespace custos::runtime
