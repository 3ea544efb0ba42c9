#include "runtime/node/last_answers.hpp"

#include "runtime/program/last_backup.hpp"

#include <filesystem>
#include <gtest/gtest.h>
#include <unistd.h>
#include <vector>

namespace custos::runtime {

TEST(last_answers, are_told_while_the_next_one_is_awaited) {
  std::vector<last_answers<int>::callback> asked;
  const auto ask = [&asked](auto done) { asked.push_back(std::move(done)); };
  auto known = std::make_unique<last_answers<int>>();
  EXPECT_EQ(known->about("a", ask), nullptr);
  EXPECT_EQ(known->about("a", ask), nullptr);
  EXPECT_EQ(asked.size(), 1U) << "one question at a time";
  asked[0](7);
  EXPECT_EQ(*known->about("a", ask), 7);
  EXPECT_EQ(known->about("b", ask), nullptr);
  ASSERT_EQ(asked.size(), 3U);
  asked[1](make_error(errc::timeout, "nobody answered"));
  EXPECT_EQ(known->about("a", ask), nullptr) << "it is not known any more";
  known.reset();
  asked[2](8); // what comes late harms nobody
}

TEST(last_backup, is_known_after_a_restart) {
  const auto folder =
      std::filesystem::temp_directory_path() / ("custos-last-backup-" + std::to_string(::getpid()));
  std::filesystem::create_directories(folder);
  {
    last_backup first(folder);
    EXPECT_EQ(first.at(), 0);
    first.made(1'750'000'000);
    EXPECT_EQ(first.at(), 1'750'000'000);
  }
  EXPECT_EQ(last_backup(folder).at(), 1'750'000'000);
  std::filesystem::resize_file(folder / "last-backup", 0);
  EXPECT_EQ(last_backup(folder).at(), 0);
  std::filesystem::remove_all(folder);
}

} // namespace custos::runtime
