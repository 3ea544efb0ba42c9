#include "runtime/program/journal.hpp"

#include <array>
#include <filesystem>
#include <gmock/gmock.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace custos::runtime {

namespace {

using namespace std::string_literals;

std::string field(const std::string& name, const std::string& value) {
  return name + "\n" + static_cast<char>(value.size()) + "\0\0\0\0\0\0\0"s + value + "\n";
}

} // namespace

TEST(journal, has_a_field_for_each_detail) {
  EXPECT_EQ(journal_entry("custos-node", log_level::warning, "host.refused",
                          {{"detail", "a\nPRIORITY=0"}, {"ek-2", "x"}}),
            field("MESSAGE", "host.refused detail=a\\x0aPRIORITY=0 ek-2=x") +
                field("PRIORITY", "4") + field("SYSLOG_IDENTIFIER", "custos-node") +
                field("CUSTOS_EVENT", "host.refused") + field("CUSTOS_DETAIL", "a\nPRIORITY=0") +
                field("CUSTOS_EK_2", "x"));
}

TEST(journal, gets_entries_and_is_not_waited_for) {
  const auto path =
      std::filesystem::temp_directory_path() / ("custos-journal-" + std::to_string(::getpid()));
  EXPECT_FALSE(send_to_journal("nobody", path.c_str()));
  const int journal = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  sockaddr_un here{};
  here.sun_family = AF_UNIX;
  path.string().copy(here.sun_path, sizeof(here.sun_path) - 1);
  ASSERT_EQ(::bind(journal, reinterpret_cast<const sockaddr*>(&here), sizeof(here)), 0);
  ASSERT_TRUE(send_to_journal("entry", path.c_str()));
  std::array<char, 16> got{};
  EXPECT_EQ(::recv(journal, got.data(), got.size(), 0), 5);
  int taken = 0;
  while (taken < 100'000 && send_to_journal("more", path.c_str()))
    ++taken;
  EXPECT_LT(taken, 100'000) << "a journal that does not read is not waited for";
  ::close(journal);
  std::filesystem::remove(path);
}

} // namespace custos::runtime
