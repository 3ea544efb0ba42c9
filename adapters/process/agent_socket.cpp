#include "adapters/process/agent_socket.hpp"

#include "adapters/files/descriptor.hpp"
#include "adapters/process/agent_connections.hpp"

#include <algorithm>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace custos::runtime {

namespace {

constexpr std::size_t answer_bytes_max = 1U << 20U;
/// The buffer starts small, because clearing and wiping a large one costs more than a key.
constexpr std::size_t answer_bytes_usual = 512;

bool send_all(int fd, byte_view rest) {
  while (!rest.empty()) {
    const auto n = ::send(fd, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (n < 0 && errno == EINTR)
      continue;
    if (n <= 0)
      return false;
    rest = rest.subspan(static_cast<std::size_t>(n));
  }
  return true;
}

result<files::descriptor> connect_to_agent(const std::string& path, unsigned timeout_s) {
  sockaddr_un where{};
  where.sun_family = AF_UNIX;
  if (path.size() >= sizeof where.sun_path)
    return field_error(errc::invalid_argument, "--socket", "expected a path of at most 107 bytes");
  std::copy(path.begin(), path.end(), where.sun_path);
  files::descriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval limit{static_cast<time_t>(timeout_s), 0};
  const bool there =
      socket && ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) == 0 &&
      ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) == 0 &&
      ::connect(socket.get(), reinterpret_cast<const sockaddr*>(&where), sizeof where) == 0;
  if (const bool is_denied = errno == EACCES; !there)
    return make_error(is_denied ? errc::forbidden : errc::unavailable,
                      "the host agent cannot be reached at " + path + ": " + files::reason() +
                          (is_denied ? ". Run the command as root"
                                     : ". On a new host, run `custos-host join` first. Otherwise "
                                       "check `systemctl status custos-host`"));
  return socket;
}

result<crypto::secret_bytes> exchange_lines(const files::descriptor& socket, byte_view line) {
  // One write wakes the agent once.
  crypto::secret_bytes request(line.size() + 1);
  *std::ranges::copy(line, request.writable_secret().begin()).out = '\n';
  // An agent that refuses may close before it has read; what it said is there all the same.
  static_cast<void>(send_all(socket.get(), request.reveal_secret()));
  crypto::secret_bytes answer(answer_bytes_usual);
  std::size_t size = 0;
  for (;;) {
    if (size == answer.size() && size < answer_bytes_max) {
      crypto::secret_bytes larger(2 * size);
      std::ranges::copy(answer.reveal_secret(), larger.writable_secret().begin());
      answer = std::move(larger);
    }
    const auto room = answer.writable_secret().subspan(size);
    const auto n = ::recv(socket.get(), room.data(), room.size(), 0);
    if (n < 0 && errno == EINTR)
      continue;
    if (n < 0 && errno == ECONNRESET)
      break;
    if (n < 0)
      return make_error(errc::timeout, "the host agent did not answer in time");
    if (n == 0)
      break;
    size += static_cast<std::size_t>(n);
    if (answer.reveal_secret()[size - 1] == '\n')
      break;
  }
  if (size == 0)
    return make_error(
        errc::unavailable,
        "the host agent closed the connection without an answer; check `custos-host status`");
  answer.shrink(size);
  return answer;
}

} // namespace

result<crypto::secret_bytes> ask_local(const std::string& path, byte_view line,
                                       unsigned timeout_s) {
  CUSTOS_TRY(const auto socket, connect_to_agent(path, timeout_s));
  return exchange_lines(socket, line);
}

result<crypto::secret_bytes> agent_connections::ask_over(files::descriptor& socket,
                                                         byte_view line) const {
  // The agent closes idle connections, and that of an earlier release closes all.
  if (socket)
    if (auto answer = exchange_lines(socket, line);
        answer || answer.failure().code == errc::timeout)
      return answer;
  CUSTOS_TRY(socket, connect_to_agent(path_, timeout_s_));
  return exchange_lines(socket, line);
}

result<crypto::secret_bytes> agent_connections::ask(std::string_view line) {
  files::descriptor socket;
  std::unique_lock lock(mutex_);
  has_room_.wait(lock, [this] { return calls_ < calls_max; });
  ++calls_;
  if (!idle_.empty()) {
    socket = std::move(idle_.back());
    idle_.pop_back();
  }
  lock.unlock();
  auto answer = ask_over(socket, as_bytes(std::string(keep_open_prefix).append(line)));
  lock.lock();
  // Otherwise the rest of this answer could be taken for the next one.
  if (answer && answer->reveal_secret().back() == '\n')
    idle_.push_back(std::move(socket));
  --calls_;
  has_room_.notify_one();
  return answer;
}

} // namespace custos::runtime
