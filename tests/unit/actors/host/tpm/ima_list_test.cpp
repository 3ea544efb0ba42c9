#include "actors/host/tpm/ima_list.hpp"

#include "tests/ima_writer.hpp"
#include "tests/unit/actors/host/temporary_folder.hpp"

#include <fstream>
#include <gtest/gtest.h>
#include <unistd.h>

namespace custos::host {

namespace {

/// Names of many lengths, so that no part ends where another one does.
ima::writer list_of(std::size_t entries, std::size_t from = 0) {
  ima::writer w;
  const auto digest = crypto::sha256(as_bytes("file"));
  for (std::size_t i = from; i < from + entries; ++i)
    w.add_ng("/usr/bin/" + std::string(i % 97, 'x') + std::to_string(i), crypto::hash_alg::sha256,
             digest);
  return w;
}

void append(const std::filesystem::path& file, byte_view more) {
  std::ofstream(file, std::ios::binary | std::ios::app) << as_text(more);
}

} // namespace

TEST(ima_list, may_not_be_there) {
  const test::temporary_folder folder;
  EXPECT_FALSE(ima_list({}).exists());
  EXPECT_FALSE(ima_list(folder / "nothing").exists());
  EXPECT_TRUE(ima_list(folder.write("log", "10 ...")).exists());
  EXPECT_FALSE(ima_list(folder / "nothing").read(0, 100).ok());
  EXPECT_FALSE(ima_list(folder.path()).read(0, 100).ok()) << "a directory is no list";
}

TEST(ima_list, is_given_in_parts_that_make_the_whole) {
  const test::temporary_folder folder;
  const auto w = list_of(5000);
  for (const auto& whole : {w.binary(), to_bytes(w.ascii())}) {
    const auto file = folder.write("log", as_text(whole));
    for (const std::size_t room : {300U, 4096U, 100'000U}) {
      ima_list list(file);
      bytes seen;
      std::uint64_t entries = 0;
      for (bool more = true; more;) {
        const auto part = list.read(entries, room);
        ASSERT_TRUE(part.ok()) << part.failure().message;
        ASSERT_EQ(part->first, entries);
        EXPECT_LE(part->log.size(), room);
        ASSERT_FALSE(part->log.empty());
        const auto parsed = ima::parse(part->log, {}, static_cast<std::uint32_t>(entries));
        ASSERT_TRUE(parsed.ok()) << parsed.failure().message;
        entries += parsed->entries.size();
        seen.insert(seen.end(), part->log.begin(), part->log.end());
        more = part->more;
      }
      EXPECT_EQ(entries, 5000U);
      EXPECT_EQ(seen, whole) << room;
    }
  }
}

TEST(ima_list, goes_on_behind_any_entry) {
  const test::temporary_folder folder;
  const auto w = list_of(400);
  const auto parsed = ima::parse(w.binary());
  ima_list list(folder.write("log", as_text(w.binary())));
  // Forwards, backwards, and again.
  for (const std::size_t first : {0U, 1U, 399U, 200U, 200U, 201U, 3U, 0U}) {
    const auto part = list.read(first, 1U << 20U);
    ASSERT_TRUE(part.ok());
    EXPECT_EQ(part->first, first);
    EXPECT_FALSE(part->more);
    EXPECT_EQ(part->log, to_bytes(byte_view(w.binary()).subspan(parsed->entries[first].offset)));
  }
  EXPECT_TRUE(list.read(400, 1U << 20U)->log.empty());
  EXPECT_EQ(list.read(401, 1U << 20U)->first, 0U) << "of another boot: all of it";
}

TEST(ima_list, grows_between_readings) {
  const test::temporary_folder folder;
  const auto file = folder.write("log", as_text(list_of(100).binary()));
  ima_list list(file);
  ASSERT_TRUE(list.read(0, 1U << 20U).ok());
  const auto more = list_of(50, 100).binary();
  append(file, more);
  EXPECT_EQ(list.read(100, 1U << 20U)->log, more);
  const auto part = list.read(100, more.size() / 2);
  ASSERT_TRUE(part->more);
  append(file, list_of(10, 150).binary());
  const auto rest = list.read(100 + ima::count_entries(part->log)->entries, 1U << 20U);
  EXPECT_EQ(part->log.size() + rest->log.size(), more.size() + list_of(10, 150).binary().size());
}

TEST(ima_list, that_is_none_is_given_as_it_is) {
  const test::temporary_folder folder;
  const std::string nonsense(1000, '\x07');
  ima_list list(folder.write("log", nonsense));
  EXPECT_EQ(as_text(list.read(0, 2000)->log), nonsense);
  const auto cut = list.read(7, 500);
  ASSERT_TRUE(cut.ok());
  EXPECT_EQ(cut->log.size(), 500U);
  EXPECT_FALSE(cut->more);
}

TEST(ima_list, that_may_not_be_read_is_explained) {
  if (::geteuid() == 0)
    GTEST_SKIP() << "root may read everything";
  const test::temporary_folder folder;
  const auto file = folder.write("log", "x");
  std::filesystem::permissions(file, std::filesystem::perms::none);
  EXPECT_EQ(ima_list(file).read(0, 100).failure().code, errc::forbidden);
}

} // namespace custos::host
