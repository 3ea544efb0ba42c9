// The token in a LUKS2 header: whoever has the disk writes it, and the initramfs reads it.

#include "actors/host/keys/root_token.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace custos;
  const auto text = as_text(byte_view(data, size));
  if (const auto record = host::read_slot_record(text);
      record && !host::read_slot_record(host::slot_record_document(*record, std::nullopt)))
    std::abort();
  if (const auto volume = host::read_token_to_open(text, "u");
      volume && !host::read_token_to_open(host::token_document(*volume), "u"))
    std::abort();
  const auto token = host::read_root_token(text);
  if (!token)
    return 0;
  const auto written = host::token_document(*token);
  const auto again = host::read_root_token(written);
  if (!again || host::token_document(*again) != written)
    std::abort();
  return 0;
}
