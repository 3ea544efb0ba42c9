#include "runtime/program/log_writer.hpp"

#include <array>
#include <csignal>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>
#include <utility>

namespace custos::runtime {

namespace {

constexpr std::chrono::seconds patience{30};

std::string loss(std::uint64_t lines) {
  return "lost " + std::to_string(lines);
}

class log_writer_test : public testing::Test {
protected:
  log_writer_test() { EXPECT_EQ(::pipe2(ends_.data(), O_CLOEXEC), 0); }
  ~log_writer_test() override { stop_reading(); }

  void stop_reading() {
    if (ends_[0] >= 0)
      ::close(std::exchange(ends_[0], -1));
  }
  [[nodiscard]] int write_end() const { return ends_[1]; }
  /// Without its end; blocks until there is one.
  std::string next_line() {
    std::array<char, 4096> part{};
    while (read_.find('\n') == std::string::npos) {
      const auto n = ::read(ends_[0], part.data(), part.size());
      if (n <= 0)
        return "nothing more to read";
      read_.append(part.data(), static_cast<std::size_t>(n));
    }
    const auto size = read_.find('\n');
    auto line = read_.substr(0, size);
    read_.erase(0, size + 1);
    return line;
  }

private:
  std::array<int, 2> ends_{-1, -1};
  std::string read_;
};

} // namespace

TEST_F(log_writer_test, writes_lines_in_their_order) {
  log_writer out(write_end(), loss);
  out.put("one");
  out.put("two");
  EXPECT_TRUE(out.flush(patience));
  EXPECT_EQ(next_line(), "one");
  EXPECT_EQ(next_line(), "two");
}

TEST_F(log_writer_test, who_logs_never_waits_for_a_reader) {
  const std::string line(1023, 'x');
  constexpr std::size_t lines = 3 * log_waiting_bytes_max / 1024;
  log_writer out(write_end(), loss);
  for (std::size_t i = 0; i < lines; ++i)
    out.put(line);
  EXPECT_FALSE(out.flush(std::chrono::milliseconds(1)));

  // Somebody reads again: what waited comes, and how much did not. A writer whose thread began late
  // has lost lines twice.
  std::size_t came = 0;
  std::size_t lost = 0;
  while (came + lost < lines) {
    if (const auto next = next_line(); next == line)
      ++came;
    else
      lost += std::stoul(next.substr(std::string_view("lost ").size()));
  }
  EXPECT_GE(came, log_waiting_bytes_max / 1024 - 1);
  EXPECT_GT(lost, 0U);
  EXPECT_EQ(came + lost, lines);
  out.put("and on");
  EXPECT_EQ(next_line(), "and on");
}

TEST_F(log_writer_test, nobody_waits_where_nobody_can_read) {
  const auto before = std::signal(SIGPIPE, SIG_IGN); // as servers do
  log_writer out(write_end(), loss);
  stop_reading();
  out.put("one");
  EXPECT_TRUE(out.flush(patience));
  std::signal(SIGPIPE, before);
}

} // namespace custos::runtime
