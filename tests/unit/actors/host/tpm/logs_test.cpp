#include "actors/host/tpm/logs.hpp"

#include "tests/unit/actors/host/temporary_folder.hpp"
#include "tests/unit/test_data.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

namespace custos::host {

namespace {

std::string large(std::size_t size) {
  std::string out(size, '\0');
  for (std::size_t i = 0; i < size; ++i)
    out[i] = static_cast<char>(i * 31);
  return out;
}

} // namespace

TEST(event_log, is_read_whole) {
  const test::temporary_folder folder;
  const auto content = large(event_log_bytes_max);
  const auto log = read_event_log(folder.write("log", content));
  ASSERT_TRUE(log.ok()) << log.failure().message;
  EXPECT_EQ(as_text(*log), content);
  EXPECT_TRUE(read_event_log(folder.write("empty", ""))->empty());
}

TEST(event_log, that_cannot_be_read_is_explained) {
  const test::temporary_folder folder;
  const auto missing = read_event_log(folder / "nothing");
  ASSERT_FALSE(missing.ok());
  EXPECT_EQ(missing.failure().code, errc::not_found);
  EXPECT_NE(missing.failure().message.find("nothing"), std::string::npos);
  EXPECT_NE(missing.failure().message.find("securityfs"), std::string::npos);
  const auto huge = read_event_log(folder.write("huge", large(event_log_bytes_max + 1)));
  ASSERT_FALSE(huge.ok());
  EXPECT_EQ(huge.failure().code, errc::too_large);
  EXPECT_EQ(read_event_log(folder.path()).failure().code, errc::io_failure)
      << "a directory is no log";
}

TEST(event_log, that_may_not_be_read_is_explained) {
  if (::geteuid() == 0)
    GTEST_SKIP() << "root may read everything";
  const test::temporary_folder folder;
  const auto file = folder.write("secret", "x");
  std::filesystem::permissions(file, std::filesystem::perms::none);
  const auto log = read_event_log(file);
  ASSERT_FALSE(log.ok());
  EXPECT_EQ(log.failure().code, errc::forbidden);
  EXPECT_NE(log.failure().message.find("root"), std::string::npos);
}

TEST(os_log, is_optional) {
  const test::temporary_folder folder;
  EXPECT_TRUE(read_os_log({})->empty());
  EXPECT_TRUE(read_os_log(folder / "nothing")->empty());
  EXPECT_FALSE(read_os_log(folder.path()).ok());
  const auto huge = read_os_log(folder.write("huge", large(os_log_bytes_max + 1)));
  ASSERT_FALSE(huge.ok());
  EXPECT_EQ(huge.failure().code, errc::too_large);
}

TEST(os_log, ends_with_its_last_whole_record) {
  const test::temporary_folder folder;
  const std::string records = "\x1e{\"pcr\":11}\n\x1e{\"pcr\":12}\n";
  EXPECT_EQ(as_text(*read_os_log(folder.write("log", records))), records);
  EXPECT_EQ(as_text(*read_os_log(folder.write("log", records + "\x1e{\"pc"))), records);
  EXPECT_TRUE(read_os_log(folder.write("log", "\x1e{\"pc"))->empty());
}

namespace {

using crypto::hash_alg;

/// The crypto-agile log of a firmware that knows SHA-1 and SHA-256.
const bytes& firmware_log() {
  static const auto log = custos::test::read_data("attestation/eventlogs/rhel8-uefi.bin");
  return log;
}
const std::vector<std::uint16_t> strong{0x000B, 0x000C, 0x000D};
const std::vector<std::uint16_t> all{0x0004, 0x000B, 0x000C, 0x000D};

} // namespace

TEST(quoted_banks, are_those_that_the_node_names_and_the_firmware_logs) {
  const std::vector active{hash_alg::sha1, hash_alg::sha256, hash_alg::sha512};
  EXPECT_EQ(banks_to_quote(active, strong, firmware_log()), (std::vector{hash_alg::sha256}));
  EXPECT_EQ(banks_to_quote(active, all, firmware_log()),
            (std::vector{hash_alg::sha1, hash_alg::sha256}));
  EXPECT_EQ(banks_to_quote({hash_alg::sha1}, all, firmware_log()), (std::vector{hash_alg::sha1}));
  EXPECT_TRUE(banks_to_quote({hash_alg::sha1}, strong, firmware_log()).empty());
}

TEST(quoted_banks, are_all_that_are_named_where_no_log_says_more) {
  const std::vector active{hash_alg::sha1, hash_alg::sha256, hash_alg::sha512};
  const std::vector named{hash_alg::sha256, hash_alg::sha512};
  EXPECT_EQ(banks_to_quote(active, strong, {}), named);
  EXPECT_EQ(banks_to_quote(active, strong, to_bytes("no log")), named);
  EXPECT_EQ(banks_to_quote({hash_alg::sha512}, strong, firmware_log()),
            (std::vector{hash_alg::sha512}))
      << "the node says what is wrong";
}

// It demands every bank of SHA-256 and better that is active.
TEST(quoted_banks, of_a_node_of_format_1) {
  const std::vector active{hash_alg::sha1, hash_alg::sha256, hash_alg::sha512};
  EXPECT_EQ(banks_to_quote(active, {}, firmware_log()),
            (std::vector{hash_alg::sha256, hash_alg::sha512}));
}

} // namespace custos::host
