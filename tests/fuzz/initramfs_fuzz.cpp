// The reader of cpio archives on arbitrary bytes. It starts no program: here a "compressed" stream
// is one byte that gives a block size, followed by the content.

#include "adapters/initramfs/initramfs.hpp"

#include <algorithm>
#include <cstdlib>

namespace {

using namespace custos;

void require(bool holds) {
  if (!holds)
    std::abort();
}

result<std::size_t> pass_in_blocks(byte_view input, const initramfs::block_consumer& consume) {
  auto rest = as_text(input.subspan(1));
  CUSTOS_CHECK(consume([&]() -> result<std::string_view> {
    const auto block = rest.substr(0, input.front());
    rest.remove_prefix(block.size());
    return block;
  }));
  return input.size();
}

result<initramfs::file_map> files_in(byte_view image) {
  const auto is_wanted = [](std::string_view path) { return path.starts_with("etc/"); };
  initramfs::file_map files;
  CUSTOS_CHECK(initramfs::read_initramfs(image, is_wanted, files, pass_in_blocks));
  for (const auto& [path, content] : files)
    require(!path.starts_with('/') && content.size() < image.size() &&
            (content.empty() || is_wanted(path)));
  return files;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto direct = files_in({data, size});
  require(direct || !direct.failure().message.empty());
  // The result must not depend on where the blocks end.
  bytes stream(1 + size, 7);
  std::copy_n(data, size, stream.begin() + 1);
  if (const auto in_blocks = files_in(stream))
    require(direct && *direct == *in_blocks);
  return 0;
}
