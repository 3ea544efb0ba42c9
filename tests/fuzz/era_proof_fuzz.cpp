// The proofs of eras, which any caller can send in a header.

#include "messages/protocol/era/era_memory.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace custos;
  protocol::era_memory memory;
  memory.learn(as_text(byte_view(data, size)));
  for (const auto& era : memory.all())
    if (era->facts.has_ended(era->id) || era->facts.ended.size() > protocol::ended_eras_max)
      std::abort();
  return 0;
}
