// These tests run the real compressors and decompressors.

#include "adapters/initramfs/initramfs.hpp"
#include "adapters/octets/octets.hpp"

#include <array>
#include <cstdio>
#include <cstdlib>
#include <gtest/gtest.h>
#include <memory>
#include <random>

namespace custos::initramfs {
namespace {

std::string cpio_entry(const std::string& name, const std::string& content) {
  std::array<char, 111> header{};
  std::snprintf(header.data(), header.size(), "070701%08x%08x%016x%08x%08x%08zx%032x%08zx%08x", 1U,
                0100644U, 0U, 1U, 0U, content.size() & 0xFFFFFFFFU, 0U, (name.size() + 1) & 0xFFFFU,
                0U);
  std::string out = header.data() + name + '\0';
  out.resize((out.size() + 3) / 4 * 4);
  out += content;
  out.resize((out.size() + 3) / 4 * 4);
  return out;
}

std::string archive_with(const std::string& name, const std::string& content) {
  return cpio_entry(name, content) + cpio_entry("TRAILER!!!", "");
}

/// Returns an archive that stays larger than the buffer of a socket when it is compressed.
std::string large_archive(std::uint32_t seed = 1) {
  std::mt19937 random(seed);
  std::string noise(std::size_t{400} << 10U, '\0');
  for (auto& c : noise)
    c = static_cast<char>(random());
  return cpio_entry("noise", noise) + cpio_entry("zeros", std::string(noise.size(), '\0')) +
         archive_with("file", "first");
}

std::string compressed(const std::string& command, const std::string& content) {
  const std::unique_ptr<FILE, int (*)(FILE*)> input(std::tmpfile(), std::fclose);
  EXPECT_EQ(std::fwrite(content.data(), 1, content.size(), input.get()), content.size());
  std::rewind(input.get());
  const auto line = command + " </dev/fd/" + std::to_string(::fileno(input.get()));
  FILE* const output = ::popen(line.c_str(), "r");
  std::string out(content.size() + 4096, '\0');
  out.resize(std::fread(out.data(), 1, out.size(), output));
  EXPECT_EQ(::pclose(output), 0) << command;
  return out;
}

/// Returns the content of the file named "file", or the message of the error.
std::string file_in(const std::string& image) {
  file_map files;
  const auto read = read_initramfs(
      as_bytes(image), [](auto name) { return name == "file"; }, files);
  return read ? files["file"] : read.failure().message;
}

TEST(initramfs, is_read_in_every_compression_and_refused_if_truncated) {
  for (const char* command : {"gzip", "zstd", "zstd --no-check", "xz -0", "xz -0 --format=lzma",
                              "lz4 -l", "lz4", "bzip2", "lzop"}) {
    SCOPED_TRACE(command);
    const auto image = archive_with("file", "early") + compressed(command, large_archive());
    EXPECT_EQ(file_in(image), "first");
    for (const auto size : {image.size() / 2, image.size() - 1})
      EXPECT_EQ(file_in(image.substr(0, size)), "its compressed data is truncated or damaged");
  }
}

TEST(initramfs, may_end_with_padding) {
  for (const char* command : {"gzip", "zstd", "xz -0", "lz4 -l", "bzip2", "lzop"}) {
    const auto image = compressed(command, archive_with("file", "first"));
    for (const std::size_t zeros : {1U, 3U, 4U, 512U})
      EXPECT_EQ(file_in(image + std::string(zeros, '\0')), "first") << command << " " << zeros;
  }
}

TEST(initramfs, continues_after_a_compressed_archive) {
  const auto later = archive_with("file", "second");
  for (const char* command : {"gzip", "zstd", "lz4 -l"}) {
    SCOPED_TRACE(command);
    const auto first = compressed(command, large_archive());
    EXPECT_EQ(file_in(first + later), "second");
    EXPECT_EQ(file_in(first + compressed(command, later)), "second");
    EXPECT_EQ(file_in(first + std::string(4, '\0') + compressed("xz -0", later)), "second");
    EXPECT_EQ(file_in(first + large_archive(2) + later), "second");
    EXPECT_EQ(file_in(first + "other data"), "it is damaged, or is not a cpio archive");
  }
}

TEST(initramfs, continues_after_gzip_whose_data_contains_its_own_size) {
  auto first = large_archive(); // Random bytes are stored as they are.
  const auto size = encode_number<4, byte_order::little>(first.size());
  first.replace(first.size() / 4, size.size(), as_text(size));
  const auto stream = compressed("gzip", first);
  ASSERT_LT(stream.find(as_text(size)), stream.size() - size.size());
  EXPECT_EQ(file_in(stream + archive_with("file", "second")), "second");
}

TEST(initramfs, is_refused_if_a_program_ignores_a_later_archive) {
  for (const std::string command : {"bzip2", "lzop"})
    EXPECT_EQ(file_in(compressed(command, large_archive()) + archive_with("file", "second")),
              command + " ignores the data that follows its compressed archive");
}

TEST(initramfs, stops_the_program_if_the_content_is_no_archive) {
  EXPECT_EQ(file_in(compressed("gzip", "no" + large_archive())),
            "expected the header of a cpio archive in the newc format");
}

TEST(initramfs, names_a_missing_program) {
  const auto image = compressed("zstd", archive_with("file", "first"));
  const std::string path = std::getenv("PATH");
  ASSERT_EQ(::setenv("PATH", "/nonexistent", 1), 0);
  const auto read = decompress(as_bytes(image), [](const block_source&) { return result<void>(); });
  ASSERT_EQ(::setenv("PATH", path.c_str(), 1), 0);
  ASSERT_FALSE(read.ok());
  EXPECT_EQ(read.failure().code, errc::unavailable);
  EXPECT_EQ(read.failure().message, "it needs the program zstd, which is not installed");
}

} // namespace
} // namespace custos::initramfs
