// The properties of ZFS datasets, which anyone who has the disks can write.

#include "adapters/zfs/listing.hpp"
#include "messages/protocol/dataset_binding.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace custos;
  const auto text = as_text(byte_view(data, size));
  if (const auto tree = zfs::read_listing(text, "p/a"); tree && tree->front().name != "p/a")
    std::abort();
  const auto keys = protocol::read_dataset_binding(text);
  const auto written = keys ? protocol::encode_dataset_binding(*keys) : keys.failure();
  if (!written)
    return 0;
  const auto again = protocol::read_dataset_binding(*written);
  if (!again || again->size() != keys->size())
    std::abort();
  return 0;
}
