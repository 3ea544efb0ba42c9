// The label of a key, which any attested host can send to a node.

#include "adapters/crypto/crypto.hpp"
#include "adapters/text/printable.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace custos;
  const byte_view input(data, size);
  for (const auto& encoded : {std::string(as_text(input)), crypto::base64url(input)}) {
    const auto label = keyprovider::decode_key_label(encoded);
    for (const auto& shown : {label.kind, label.name, label.file})
      if (text::printable(shown) != shown ||
          shown.size() > keyprovider::key_label_text_bytes_max + text::cut_mark.size())
        std::abort();
  }
  return 0;
}
