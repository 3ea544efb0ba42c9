#include "adapters/files/files.hpp"

#include "adapters/files/secret_file.hpp"
#include "tests/unit/adapters/rocksdb/temporary_directory.hpp"

#include <array>
#include <csignal>
#include <gmock/gmock.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace custos::files {

namespace {

namespace fs = std::filesystem;
using namespace std::string_literals;
using custos::test::file_content;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

/// Returns ASCII text as little-endian UTF-16 with a byte order mark.
std::string as_utf16(std::string_view ascii) {
  std::string out = "\xFF\xFE";
  for (const char c : ascii)
    out.append({c, '\0'});
  return out;
}

unsigned mode_of(const std::string& path) {
  return static_cast<unsigned>(fs::symlink_status(path).permissions());
}

/// Makes writes fail after the first two bytes of a file, until it is destroyed.
class failing_writes {
public:
  failing_writes() {
    EXPECT_EQ(::getrlimit(RLIMIT_FSIZE, &before_), 0);
    const rlimit two_bytes{2, before_.rlim_max};
    EXPECT_EQ(::setrlimit(RLIMIT_FSIZE, &two_bytes), 0);
  }
  ~failing_writes() {
    ::setrlimit(RLIMIT_FSIZE, &before_);
    std::signal(SIGXFSZ, handler_);
  }

private:
  rlimit before_{};
  void (*handler_)(int) = std::signal(SIGXFSZ, SIG_IGN);
};

class file_handling : public ::testing::Test {
protected:
  [[nodiscard]] std::string folder() const { return directory_.path(); }
  [[nodiscard]] std::string at(const std::string& name) const { return directory_.path() / name; }
  std::string put(const std::string& name, const std::string& content, unsigned mode = 0600) {
    custos::test::write_file(at(name), content);
    fs::permissions(at(name), static_cast<fs::perms>(mode));
    return at(name);
  }
  [[nodiscard]] std::vector<std::string> names() const {
    std::vector<std::string> out;
    for (const auto& entry : fs::directory_iterator(folder()))
      out.push_back(entry.path().filename());
    return out;
  }

private:
  custos::test::temporary_directory directory_;
};

} // namespace

// ---- descriptors --------------------------------------------------------------------------------

TEST_F(file_handling, closes_a_descriptor_with_its_last_owner) {
  auto first = open_file(put("a", ""));
  const int fd = first.get();
  EXPECT_EQ(::fcntl(fd, F_GETFD), FD_CLOEXEC);
  {
    const auto second = std::move(first);
    first = descriptor();
    EXPECT_EQ(::fcntl(fd, F_GETFD), FD_CLOEXEC);
  }
  EXPECT_EQ(::fcntl(fd, F_GETFD), -1);
}

TEST_F(file_handling, keeps_errno_when_closing_fails) {
  auto closed = open_file(put("a", ""));
  ASSERT_EQ(::close(closed.get()), 0);
  errno = ENOSPC;
  closed = descriptor();
  EXPECT_EQ(errno, ENOSPC);
}

TEST_F(file_handling, reads_from_an_offset_without_moving_the_position) {
  const auto in = open_file(put("a", "abcde"));
  std::array<std::uint8_t, 3> room{};
  EXPECT_EQ(read_into(in.get(), room, 3), 2U);
  EXPECT_EQ(as_text(room).substr(0, 2), "de");
  EXPECT_EQ(read_into(in.get(), room), 3U);
  EXPECT_EQ(as_text(room), "abc");
}

TEST_F(file_handling, holds_a_lock_until_the_file_is_closed) {
  auto first = open_file(put("lock", ""));
  const auto second = open_file(at("lock"));
  ASSERT_TRUE(try_lock(first));
  const bool locked = try_lock(second);
  EXPECT_EQ(errno, EWOULDBLOCK);
  EXPECT_FALSE(locked);
  first = descriptor();
  EXPECT_TRUE(wait_for_lock(second));
  EXPECT_FALSE(try_lock(open_file(at("lock"))));
}

// ---- reading ------------------------------------------------------------------------------------

TEST_F(file_handling, reads_up_to_exactly_the_limit) {
  for (const std::size_t size : {1U, 8191U, 8192U, 8193U, 16384U, 70000U}) {
    const std::string content(size, 'x');
    const auto file = put("a", content);
    EXPECT_EQ(read_octet_file(file, size).value(), content);
    EXPECT_EQ(read_octet_file(file, size - 1).failure().code, errc::too_large);
    EXPECT_EQ(read_file(file, size, "log").value(), to_bytes(content));
    EXPECT_EQ(read_file(file, size - 1, "log").failure().code, errc::too_large);
  }
  EXPECT_EQ(read_octet_file("/dev/zero", 10).failure().code, errc::too_large);
}

TEST_F(file_handling, converts_text_and_leaves_bytes_alone) {
  const auto saved = put("text", as_utf16("abc"));
  EXPECT_EQ(read_text_file(saved, 3).value(), "abc");
  EXPECT_EQ(read_text_file(saved, 2).failure().code, errc::too_large);
  EXPECT_EQ(read_octet_file(saved, 8).value(), as_utf16("abc"));
  EXPECT_EQ(read_octet_file(saved, 7).failure().code, errc::too_large);
  const auto der = "\x30\x03\x02\x01\xFF"s;
  EXPECT_EQ(read_text_file(put("der", der), 5).value(), der);
}

TEST_F(file_handling, names_the_file_that_cannot_be_read) {
  const auto cut = put("cut", as_utf16("a\nb").substr(0, 7));
  const auto wrong = read_text_file(cut, 100).failure();
  EXPECT_EQ(wrong.code, errc::malformed);
  EXPECT_EQ(wrong.field, cut);
  EXPECT_THAT(wrong.message, HasSubstr("line 2"));
  EXPECT_EQ(read_text_file(folder(), 100).failure().code, errc::not_found) << "it is no empty file";
  EXPECT_EQ(read_text_file(cut + "0", 100).failure().code, errc::not_found);
  EXPECT_EQ(read_file(at("none"), 1, "log").failure().message,
            "log " + at("none") + ": there is no such file");
  EXPECT_EQ(read_file(folder(), 1, "log").failure().message,
            "log " + folder() + ": Is a directory");
}

TEST_F(file_handling, refuses_links_and_pipes_on_request) {
  fs::create_symlink(put("a", "x"), at("link"));
  ASSERT_EQ(::mkfifo(at("pipe").c_str(), 0600), 0);
  EXPECT_TRUE(read_file(at("link"), 1, "key").ok());
  for (const auto* name : {"link", "pipe"})
    EXPECT_EQ(read_file(at(name), 1, "key", follow_link::no).failure().code, errc::io_failure);
}

// ---- writing ------------------------------------------------------------------------------------

TEST_F(file_handling, sets_the_mode_regardless_of_the_umask) {
  const std::array parts{as_bytes("x")};
  const auto before = ::umask(0077);
  EXPECT_TRUE(write_file(at("a"), parts[0], 0644).ok());
  EXPECT_TRUE(replace_file(at("b"), parts[0], 0644).ok());
  EXPECT_TRUE(create_file(at("c"), parts[0], 0644).ok());
  EXPECT_TRUE(write_new_file(at("d"), parts, 0644).ok());
  EXPECT_TRUE(replace_file_as_it_is(put("e", "old", 0644), parts[0]).ok());
  ::umask(before);
  EXPECT_EQ(names().size(), 5U);
  for (const auto& name : names()) {
    EXPECT_EQ(mode_of(at(name)), 0644U) << name;
    EXPECT_EQ(file_content(at(name)), "x") << name;
  }
}

TEST_F(file_handling, keeps_the_acl_of_a_file_that_it_replaces) {
  const bytes acl{2,  0, 0, 0,                      // version
                  1,  0, 6, 0, 255, 255, 255, 255,  // user::rw-
                  2,  0, 4, 0, 1,   0,   0,   0,    // user:1:r--
                  4,  0, 0, 0, 255, 255, 255, 255,  // group::---
                  16, 0, 4, 0, 255, 255, 255, 255,  // mask::r--
                  32, 0, 0, 0, 255, 255, 255, 255}; // other::---
  const char* const attribute = "system.posix_acl_access";
  const auto file = put("a", "old", 0600);
  if (::setxattr(file.c_str(), attribute, acl.data(), acl.size(), 0) != 0)
    GTEST_SKIP() << "the temporary folder does not support ACLs: " << reason();
  ASSERT_TRUE(replace_file_as_it_is(file, as_bytes("new")).ok());
  bytes kept(acl.size());
  EXPECT_GT(::getxattr(file.c_str(), attribute, kept.data(), kept.size()), 0);
  EXPECT_EQ(kept, acl);
  EXPECT_EQ(file_content(file), "new");
}

TEST_F(file_handling, never_writes_through_a_link) {
  const auto other = put("other", "untouched");
  for (const auto* name : {"a", "a.new", "b", "b.new"})
    fs::create_symlink(other, at(name));
  EXPECT_TRUE(write_file(at("a"), as_bytes("key"), 0400).ok());
  EXPECT_TRUE(replace_file(at("b"), as_bytes("key"), 0400).ok());
  EXPECT_EQ(mode_of(at("a")), 0400U);
  EXPECT_EQ(mode_of(at("b")), 0400U);
  EXPECT_EQ(file_content(other), "untouched");
}

TEST_F(file_handling, never_writes_over_a_file) {
  const std::array parts{as_bytes("one"), as_bytes("two")};
  ASSERT_TRUE(write_new_file(at("new"), parts, 0600).ok());
  EXPECT_EQ(file_content(at("new")), "onetwo");
  EXPECT_EQ(mode_of(at("new")), 0600U);
  const std::array other{as_bytes("three")};
  EXPECT_EQ(write_new_file(at("new"), other, 0600).failure().code, errc::already_exists);
  EXPECT_EQ(create_file(at("new"), other[0], 0600).failure().code, errc::already_exists);
  EXPECT_EQ(create_secret_file(at("new"), other[0], "key").failure().code, errc::already_exists);
  EXPECT_EQ(file_content(at("new")), "onetwo");
  EXPECT_EQ(write_new_file(at("no/folder"), other, 0600).failure().code, errc::storage_failure);
  EXPECT_THAT(names(), ElementsAre("new"));
}

TEST_F(file_handling, keeps_the_old_content_when_a_write_fails) {
  const auto file = put("a", "old");
  const std::array parts{as_bytes("longer")};
  const auto results = [&] {
    const failing_writes limit;
    return std::array{write_file(file, parts[0], 0600), replace_file(file, parts[0], 0600),
                      create_file(at("b"), parts[0], 0600), write_new_file(at("c"), parts, 0600)};
  }();
  for (const auto& written : results) {
    ASSERT_FALSE(written.ok());
    EXPECT_EQ(written.failure().code, errc::storage_failure);
  }
  EXPECT_EQ(results[0].failure().field, file);
  EXPECT_EQ(results[1].failure().message, file + ".new cannot be written");
  EXPECT_EQ(file_content(file), "old");
  EXPECT_THAT(names(), ElementsAre("a"));
}

// ---- secrets ------------------------------------------------------------------------------------

TEST_F(file_handling, reads_a_secret_only_from_a_private_regular_file) {
  secret_file_rules rules{.field = "key", .what = "secret", .bytes_min = 2, .bytes_max = 3};
  ASSERT_TRUE(create_secret_file(at("good"), as_bytes("abc"), "key").ok());
  EXPECT_EQ(as_text(read_secret_file(at("good"), rules).value().reveal_secret()), "abc");
  fs::create_symlink(at("good"), at("link"));
  ASSERT_EQ(::mkfifo(at("pipe").c_str(), 0600), 0);
  for (const auto& [file, code] : {std::pair{put("shared", "abc", 0640), errc::forbidden},
                                   {at("link"), errc::forbidden},
                                   {at("pipe"), errc::forbidden},
                                   {at("none"), errc::not_found},
                                   {put("short", "a"), errc::corrupted},
                                   {put("long", "abcd"), errc::corrupted}}) {
    const auto read = read_secret_file(file, rules);
    ASSERT_FALSE(read.ok()) << file;
    EXPECT_EQ(read.failure().code, code) << file;
    EXPECT_EQ(read.failure().field, "key") << file;
  }
  rules.may_be_stream = true;
  EXPECT_TRUE(read_secret_file(at("link"), rules).ok());
  EXPECT_EQ(read_secret_file(at("shared"), rules).failure().code, errc::forbidden);
}

// ---- folders ------------------------------------------------------------------------------------

TEST_F(file_handling, makes_and_syncs_only_folders) {
  EXPECT_FALSE(make_folders(at("a/b")));
  EXPECT_FALSE(make_folders(at("a/b")));
  EXPECT_TRUE(sync_folder(at("a/b")).ok());
  const auto file = put("file", "");
  EXPECT_TRUE(make_folders(at("file/b")));
  EXPECT_EQ(sync_folder(file).failure().field, file);
  EXPECT_EQ(sync_secret_folder(file).failure().message, "syncing " + file + ": Not a directory");
}

TEST_F(file_handling, removes_a_temporary_folder_unless_it_is_kept) {
  {
    temporary_folder dropped;
    ASSERT_TRUE(dropped.make(at("tmp-")));
    EXPECT_EQ(mode_of(dropped.path()), 0700U);
    custos::test::write_file(dropped.path() / "a", "");
    EXPECT_FALSE(dropped.keep_as(at("no/folder")));
  }
  EXPECT_THAT(names(), IsEmpty());
  {
    temporary_folder kept;
    ASSERT_TRUE(kept.make(at("tmp-")));
    EXPECT_TRUE(kept.keep_as(at("kept")));
  }
  EXPECT_THAT(names(), ElementsAre("kept"));
}

} // namespace custos::files
