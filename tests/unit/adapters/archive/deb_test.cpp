#include "adapters/archive/deb.hpp"

#include "adapters/crypto/crypto.hpp"
#include "tests/unit/test_data.hpp"

#include <gmock/gmock.h>
#include <sys/mman.h>
#include <unistd.h>

namespace custos::archive::deb_tests {

const std::string seeds = "../fuzz/corpus/deb/";

result<deb_contents> read_bytes(byte_view content, const deb_limits& limits = {}) {
  const int file = ::memfd_create("deb", 0);
  EXPECT_EQ(::pwrite(file, content.data(), content.size(), 0), content.size());
  auto out = read_deb(file, limits);
  ::close(file);
  return out;
}

TEST(deb_test, has_scripts_libraries_and_modules_in_both_forms_but_no_data) {
  for (const auto* const name : {"gzip", "none", "xz", "zstd"}) {
    const auto contents = read_bytes(test::read_data(seeds + name)).value();
    EXPECT_THAT(contents.control, testing::StartsWith("Package: seed\n"));
    EXPECT_THAT(contents.paths,
                testing::UnorderedElementsAre("/lib/m.ko.xz", "/lib/z.so", "/bin/p"));
    EXPECT_EQ(contents.code.size(), 5);
    for (const auto* const code :
         {"#!/bin/sh\ntrue\n", "\177ELF module", "\177ELF library", "program"})
      EXPECT_THAT(contents.code, testing::Contains(crypto::sha256(as_bytes(code)))) << code;
  }
}

TEST(deb_test, is_refused_past_each_limit) {
  const auto package = test::read_data(seeds + "xz");
  for (const auto& limits : {deb_limits{.unpacked_bytes_max = 50}, deb_limits{.entries_max = 3},
                             deb_limits{.module_bytes_max = 10}})
    EXPECT_EQ(read_bytes(package, limits).failure().code, errc::too_large);
  const std::atomic<bool> is_cancelled = true;
  EXPECT_EQ(read_bytes(package, {.is_cancelled = &is_cancelled}).failure().code, errc::cancelled);
}

TEST(deb_test, is_refused_if_it_is_cut_short) {
  const auto package = test::read_data(seeds + "zstd");
  for (std::size_t size = 0; size + 8 < package.size(); size += 13)
    EXPECT_FALSE(read_bytes(byte_view(package).first(size))) << size;
}

} // namespace custos::archive::deb_tests
