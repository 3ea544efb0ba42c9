// The entries of the register of keys that one node sends to another.

#include "messages/protocol/keyprovider/register/entry_batch.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace custos;
  const auto body = as_text(byte_view(data, size));
  const auto batch = keyprovider::read_entry_batch(body);
  if (!batch)
    return 0;
  if (!json::parsed_object(body))
    std::abort();
  for (const auto& one : batch->entries)
    if (!one.document.empty() && one.document != keyprovider::document_of(one.entry))
      std::abort();
  return 0;
}
