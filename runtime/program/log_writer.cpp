#include "runtime/program/log_writer.hpp"

#include <cerrno>
#include <condition_variable>
#include <mutex>
#include <poll.h>
#include <thread>
#include <unistd.h>
#include <utility>

namespace custos::runtime {

namespace {

/// False: nobody can read it any more, or there is no room for it.
bool write_whole(int descriptor, std::string_view text) {
  while (!text.empty()) {
    const auto written = ::write(descriptor, text.data(), text.size());
    if (written > 0) {
      text.remove_prefix(static_cast<std::size_t>(written));
    } else if (written < 0 && errno == EAGAIN) {
      // Somebody who shares the descriptor has made it non-blocking.
      pollfd room{descriptor, POLLOUT, 0};
      ::poll(&room, 1, -1);
    } else if (written == 0 || errno != EINTR) {
      return false;
    }
  }
  return true;
}

} // namespace

struct log_writer::state {
  void run();
  /// One write(2) a line: others may write to the same pipe, and lines must stay whole.
  void write_lines(std::string_view lines);

  int descriptor = -1;
  std::function<std::string(std::uint64_t)> loss;

  std::mutex mutex; ///< guards what follows
  std::condition_variable put;
  std::condition_variable written;
  std::string waiting; ///< lines with their ends
  std::uint64_t lost = 0;
  bool is_writing = false;
  bool ends = false;
};

void log_writer::state::write_lines(std::string_view lines) {
  std::uint64_t failed = 0;
  while (!lines.empty()) {
    const auto size = lines.find('\n') + 1;
    if (!write_whole(descriptor, lines.substr(0, size)))
      ++failed;
    lines.remove_prefix(size);
  }
  const std::lock_guard guard(mutex);
  lost += failed;
}

void log_writer::state::run() {
  std::unique_lock lock(mutex);
  while (true) {
    put.wait(lock, [this] { return !waiting.empty() || ends; });
    if (waiting.empty())
      return;
    auto lines = std::exchange(waiting, {});
    if (lost != 0)
      lines.append(loss(std::exchange(lost, 0))).append("\n");
    is_writing = true;
    lock.unlock();
    write_lines(lines);
    lock.lock();
    is_writing = false;
    written.notify_all();
  }
}

log_writer::log_writer(int descriptor, std::function<std::string(std::uint64_t)> loss)
    : state_(std::make_shared<state>()) {
  state_->descriptor = descriptor;
  state_->loss = std::move(loss);
  // Nobody can wait for a thread that waits for a reader.
  std::thread([s = state_] { s->run(); }).detach();
}

log_writer::~log_writer() {
  const std::lock_guard guard(state_->mutex);
  state_->waiting.clear();
  state_->ends = true;
  state_->put.notify_all();
}

void log_writer::put(std::string_view line) {
  const std::lock_guard guard(state_->mutex);
  if (state_->waiting.size() + line.size() >= log_waiting_bytes_max) {
    ++state_->lost;
    return;
  }
  state_->waiting.append(line).append("\n");
  state_->put.notify_one();
}

bool log_writer::flush(std::chrono::milliseconds longest) {
  std::unique_lock lock(state_->mutex);
  return state_->written.wait_for(
      lock, longest, [this] { return state_->waiting.empty() && !state_->is_writing; });
}

} // namespace custos::runtime
