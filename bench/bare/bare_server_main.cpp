// The floor of a node: a server that does only what no node can leave out. That is TLS, the
// cryptography of work.hpp, and for a key a record that is on the disk before the answer leaves. Of
// HTTP it finds the end of a request and of its path, and its answers are files. It is for
// custos-load on loopback only, and runs until it is killed.
//
//   bare-server PORT rsa2048|p256 FOLDER
//
// FOLDER has server.crt and server.key, and the answers `challenges`, `token`, `generate` and
// `decrypt`.

#include "adapters/text/characters.hpp"
#include "bench/bare/work.hpp"

#include <algorithm>
#include <condition_variable>
#include <csignal>
#include <cstdio>
#include <deque>
#include <fcntl.h>
#include <fstream>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sstream>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <thread>
#include <unistd.h>
#include <utility>

namespace custos::bare {

namespace {

void must(bool done, const char* what) {
  if (done)
    return;
  std::perror(what);
  std::_Exit(1);
}

std::string answer_of(const std::string& file) {
  std::ostringstream body;
  must(static_cast<bool>(body << std::ifstream(file).rdbuf()), file.c_str());
  return "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: " +
         std::to_string(body.view().size()) + "\r\n\r\n" + body.str();
}

bool is_whole(std::string_view request) {
  constexpr std::string_view field = "Content-Length: ";
  const auto end = request.find("\r\n\r\n");
  const auto at = request.find(field);
  if (end == std::string_view::npos || at > end)
    return false;
  const auto rest = request.substr(at + field.size());
  return text::number_of<std::size_t>(rest.substr(0, rest.find('\r'))) == request.size() - end - 4;
}

class loop;

struct connection {
  loop* served_by;
  std::unique_ptr<SSL, decltype(&SSL_free)> tls;
  std::string request{};
  const std::string* key = nullptr; ///< The answer that waits for the log.

  /// An answer fits into the socket's buffer. If the client has left, the next read tells.
  void send(const std::string& answer) const {
    SSL_write(tls.get(), answer.data(), static_cast<int>(answer.size()));
  }
};

/// As a node's audit log: a sync begins when the last has ended, with all that came meanwhile.
class record_log {
public:
  explicit record_log(const std::string& file)
      : file_(::open(file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)) {
    must(file_ >= 0, file.c_str());
  }

  void append(const std::string& line, connection& waits) {
    std::unique_lock guard(mutex_);
    lines_ += line;
    waiting_.push_back(&waits);
    guard.unlock();
    came_.notify_one();
  }

  /// Waits for records, and gives those who waited for them once they are on the disk.
  std::vector<connection*> sync() {
    std::unique_lock guard(mutex_);
    came_.wait(guard, [this] { return !waiting_.empty(); });
    const auto lines = std::exchange(lines_, {});
    auto done = std::exchange(waiting_, {});
    guard.unlock();
    must(::write(file_, lines.data(), lines.size()) == std::ssize(lines) && ::fdatasync(file_) == 0,
         "the log");
    return done;
  }

private:
  int file_;
  std::mutex mutex_;
  std::condition_variable came_;
  std::string lines_;
  std::vector<connection*> waiting_;
};

struct service {
  work does;
  record_log log;
  std::string challenge, token, generated, decrypted;
};

/// One thread and its connections.
class loop {
public:
  explicit loop(service& s) : service_(s) {
    watch(wake_, EPOLLIN | EPOLLET, nullptr);
    std::thread([this] { run(); }).detach();
  }

  /// From the thread that accepts. Connections are never freed: the log may have one.
  void take(int socket, SSL_CTX* context) {
    auto& c = connections_.emplace_back(connection{this, {SSL_new(context), SSL_free}});
    must(c.tls && SSL_set_fd(c.tls.get(), socket) == 1, "TLS");
    SSL_set_accept_state(c.tls.get());
    watch(socket, EPOLLIN, &c);
  }

  /// From the log's thread: those of them that are this loop's get their keys.
  void release(const std::vector<connection*>& on_record) {
    std::unique_lock guard(mutex_);
    const auto before = released_.size();
    std::ranges::copy_if(on_record, std::back_inserter(released_),
                         [this](const connection* c) { return c->served_by == this; });
    const bool any = released_.size() != before;
    guard.unlock();
    must(!any || ::eventfd_write(wake_, 1) == 0, "eventfd");
  }

private:
  void watch(int file, std::uint32_t events, connection* c) const {
    epoll_event e{events, {.ptr = c}};
    must(::epoll_ctl(epoll_, EPOLL_CTL_ADD, file, &e) == 0, "epoll");
  }

  [[noreturn]] void run() {
    for (std::array<epoll_event, 128> ready{};;) {
      const int count = ::epoll_wait(epoll_, ready.data(), static_cast<int>(ready.size()), -1);
      for (const auto& e : std::span(ready).first(static_cast<std::size_t>(std::max(count, 0))))
        e.data.ptr == nullptr ? send_keys() : read(*static_cast<connection*>(e.data.ptr));
    }
  }

  void send_keys() {
    std::unique_lock guard(mutex_);
    const auto released = std::exchange(released_, {});
    guard.unlock();
    for (const auto* c : released)
      c->send(*c->key);
  }

  void read(connection& c) {
    const int got = SSL_read(c.tls.get(), room_.data(), static_cast<int>(room_.size()));
    if (got <= 0)
      return SSL_get_error(c.tls.get(), got) == SSL_ERROR_WANT_READ ? void() : end(c);
    c.request.append(room_.data(), static_cast<std::size_t>(got));
    if (!is_whole(c.request))
      return;
    serve(c);
    c.request.clear();
  }

  void serve(connection& c) {
    const auto line = std::string_view(c.request).substr(0, c.request.find(" HTTP/"));
    if (line.ends_with("/generate")) {
      c.key = &service_.generated;
      service_.log.append(service_.does.generate(c.request), c);
    } else if (line.ends_with("/decrypt")) {
      c.key = &service_.decrypted;
      service_.log.append(service_.does.decrypt(c.request), c);
    } else if (line.ends_with("/challenges")) {
      service_.does.challenge();
      c.send(service_.challenge);
    } else if (line.ends_with("/renewals") || line.ends_with("/by-digest")) {
      service_.does.evidence(c.request);
      c.send(service_.token);
    } else {
      end(c);
    }
  }

  /// The socket stays, so that no other connection gets its number while the log has this one.
  void end(connection& c) const {
    ERR_clear_error();
    ::epoll_ctl(epoll_, EPOLL_CTL_DEL, SSL_get_fd(c.tls.get()), nullptr);
    ::shutdown(SSL_get_fd(c.tls.get()), SHUT_RDWR);
  }

  service& service_;
  int epoll_ = ::epoll_create1(EPOLL_CLOEXEC);
  int wake_ = ::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  std::deque<connection> connections_;
  std::array<char, 16384> room_{};
  std::mutex mutex_; ///< guards what follows
  std::vector<connection*> released_;
};

SSL_CTX* tls_of(const std::string& folder) {
  auto* const context = SSL_CTX_new(TLS_server_method());
  must(context != nullptr &&
           SSL_CTX_use_certificate_chain_file(context, (folder + "/server.crt").c_str()) == 1 &&
           SSL_CTX_use_PrivateKey_file(context, (folder + "/server.key").c_str(),
                                       SSL_FILETYPE_PEM) == 1,
       "certificate and key");
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_num_tickets(context, 0);
  return context;
}

int listen_at(std::uint16_t port) {
  const int listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  must(::setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0 &&
           ::bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
           ::listen(listener, SOMAXCONN) == 0,
       "listening");
  return listener;
}

[[noreturn]] void serve(std::uint16_t port, crypto::key_type attestation_key,
                        const std::string& folder) {
  must(std::signal(SIGPIPE, SIG_IGN) != SIG_ERR, "SIGPIPE");
  service all{work(attestation_key),
              record_log(folder + "/log"),
              answer_of(folder + "/challenges"),
              answer_of(folder + "/token"),
              answer_of(folder + "/generate"),
              answer_of(folder + "/decrypt")};
  auto* const context = tls_of(folder);
  std::deque<loop> loops;
  while (loops.size() < std::max(1U, std::thread::hardware_concurrency()))
    loops.emplace_back(all);
  std::thread([&] {
    for (;;) {
      const auto on_record = all.log.sync();
      for (auto& one : loops)
        one.release(on_record);
    }
  }).detach();
  const int listener = listen_at(port);
  for (std::size_t next = 0;; ++next) {
    const int socket = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    must(socket >= 0, "accepting");
    loops[next % loops.size()].take(socket, context);
  }
}

} // namespace

} // namespace custos::bare

int main(int argc, char** argv) { // NOLINT(bugprone-exception-escape)
  using namespace custos;
  const std::vector<std::string> words(argv + 1, argv + argc);
  const auto port = words.size() == 3 ? text::number_of<std::uint16_t>(words[0]) : std::nullopt;
  if (!port || (words[1] != "rsa2048" && words[1] != "p256")) {
    static_cast<void>(std::fputs("usage: bare-server PORT rsa2048|p256 FOLDER\n", stderr));
    return 2;
  }
  bare::serve(*port, words[1] == "p256" ? crypto::key_type::p256 : crypto::key_type::rsa, words[2]);
}
