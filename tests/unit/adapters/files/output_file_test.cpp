#include "adapters/files/output_file.hpp"

#include "adapters/files/descriptor.hpp"
#include "tests/unit/adapters/rocksdb/temporary_directory.hpp"

#include <array>
#include <gmock/gmock.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

namespace custos::files {

namespace {

namespace fs = std::filesystem;
using custos::test::file_content;
using ::testing::HasSubstr;

constexpr uid_t stranger = 54321;

class output_files : public ::testing::Test {
protected:
  [[nodiscard]] std::string at(const std::string& name) const { return directory_.path() / name; }
  std::string file(const std::string& name) {
    custos::test::write_file(at(name), "old");
    return at(name);
  }
  std::string link(const std::string& name, const std::string& target) {
    fs::create_symlink(target, at(name));
    return at(name);
  }
  static std::string refusal(const std::string& path, unsigned mode = 0644) {
    const auto written = write_output(path, as_bytes("new"), mode);
    return written ? "written" : written.failure().message;
  }
  static bool give_away(const std::string& path) {
    return ::lchown(path.c_str(), stranger, stranger) == 0;
  }

private:
  custos::test::temporary_directory directory_;
};

} // namespace

TEST_F(output_files, are_written_through_chains_of_links_with_their_mode) {
  fs::create_directories(at("a/b"));
  const auto real = file("a/real");
  link("folder", "a/b");
  link("a/b/second", "../real");
  const auto first = link("first", "folder/../b/second");
  ASSERT_TRUE(write_output(first, as_bytes("secret"), 0600).ok());
  EXPECT_TRUE(fs::is_symlink(first));
  EXPECT_EQ(file_content(real), "secret");
  EXPECT_EQ(static_cast<unsigned>(fs::status(real).permissions()), 0600U);
}

TEST_F(output_files, are_created_at_the_target_of_a_link_only_once) {
  const auto dangling = link("link", "real");
  const std::array parts{as_bytes("one"), as_bytes("two")};
  ASSERT_TRUE(write_new_output(dangling, parts, 0600).ok());
  EXPECT_EQ(file_content(at("real")), "onetwo");
  EXPECT_EQ(check_new_output(dangling).failure().code, errc::already_exists);
  EXPECT_EQ(write_new_output(dangling, parts, 0600).failure().code, errc::already_exists);
}

TEST_F(output_files, may_be_pipes) {
  ASSERT_EQ(::mkfifo(at("pipe").c_str(), 0600), 0);
  const auto reader = open_file(at("pipe"), O_RDONLY | O_NONBLOCK);
  const std::array parts{as_bytes("key")};
  ASSERT_TRUE(write_new_output(link("link", "pipe"), parts, 0600).ok());
  EXPECT_EQ(as_text(read_up_to(reader.get(), 10).value()), "key");
  EXPECT_TRUE(fs::is_fifo(at("pipe")));
}

TEST_F(output_files, may_be_open_files_which_a_secret_makes_private) {
  const auto log = file("log");
  fs::permissions(log, static_cast<fs::perms>(0644));
  const auto opened = open_file(log, O_WRONLY | O_APPEND);
  EXPECT_EQ(refusal(link("out", "/proc/self/fd/" + std::to_string(opened.get())), 0600), "written");
  EXPECT_EQ(file_content(log), "oldnew");
  EXPECT_EQ(static_cast<unsigned>(fs::status(log).permissions()), 0600U);
}

TEST_F(output_files, may_be_devices_but_not_disks) {
  if (::mknod(at("null").c_str(), S_IFCHR | 0600, makedev(1, 3)) != 0 || !open_file(at("null")))
    GTEST_SKIP() << "devices cannot be created here";
  EXPECT_EQ(refusal(at("null")), "written");
  EXPECT_TRUE(fs::is_character_file(at("null")));
  if (::mknod(at("disk").c_str(), S_IFBLK | 0600, makedev(0, 0)) != 0)
    GTEST_SKIP() << "block devices cannot be created here";
  EXPECT_THAT(refusal(at("disk")), HasSubstr("it is a disk"));
}

TEST_F(output_files, name_the_cause_of_a_refusal) {
  EXPECT_THAT(refusal(link("loop", "loop")), HasSubstr("symbolic links"));
  EXPECT_THAT(refusal(at("")), HasSubstr("it is a folder"));
  EXPECT_THAT(refusal(at("no/folder")), HasSubstr("No such file or directory"));
  EXPECT_THAT(refusal(file("plain") + "/below"), HasSubstr("Not a directory"));
}

TEST_F(output_files, are_not_redirected_by_another_user_in_a_sticky_folder) {
  fs::create_directory(at("shared"));
  fs::permissions(at("shared"), static_cast<fs::perms>(01777));
  const auto real = file("real");
  if (!give_away(link("shared/planted", real)))
    GTEST_SKIP() << "only root can create another user's link";
  ASSERT_TRUE(give_away(link("shared/folder", at(""))));
  ASSERT_EQ(::mkfifo(at("shared/pipe").c_str(), 0666), 0);
  ASSERT_TRUE(give_away(at("shared/pipe")));
  for (const auto& path : {at("shared/planted"), at("shared/folder/real"), at("shared/pipe"),
                           link("indirect", "shared/planted")})
    EXPECT_THAT(refusal(path), HasSubstr("in a shared folder")) << path;
  EXPECT_EQ(file_content(real), "old");
  EXPECT_EQ(refusal(link("shared/own", real)), "written");
}

TEST_F(output_files, follow_another_users_link_only_to_that_users_file) {
  const auto real = file("real");
  if (!give_away(link("theirs", real)))
    GTEST_SKIP() << "only root can create another user's link";
  EXPECT_THAT(refusal(at("theirs")), HasSubstr("not that user's file"));
  ASSERT_TRUE(give_away(real));
  EXPECT_EQ(refusal(at("theirs")), "written");
  ASSERT_EQ(::mkfifo(at("pipe").c_str(), 0666), 0);
  ASSERT_TRUE(give_away(at("pipe")));
  const auto reader = open_file(at("pipe"), O_RDONLY | O_NONBLOCK);
  EXPECT_THAT(refusal(at("pipe"), 0600), HasSubstr("could read the secret"));
}

} // namespace custos::files
