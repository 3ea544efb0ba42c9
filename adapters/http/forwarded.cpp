#include "adapters/http/forwarded.hpp"

namespace custos::http {

namespace {

constexpr std::size_t forwarded_caller_bytes =
    forwarding_note_bytes - 1 - sizeof(crypto::sha256_digest);

} // namespace

std::string forwarding_note(byte_view key, std::string_view caller) {
  auto out = forwarding_note_mark + std::string(caller);
  out.resize(1 + forwarded_caller_bytes, ' ');
  const auto mac = crypto::hmac_sha256(key, {as_bytes("custos forwarding note"), as_bytes(out)});
  return out.append(as_text(mac));
}

std::optional<std::string> read_forwarding_note(byte_view key, std::string_view note) {
  if (note.size() != forwarding_note_bytes)
    return std::nullopt;
  const auto padded = note.substr(1, forwarded_caller_bytes);
  if (!crypto::equal(as_bytes(note), as_bytes(forwarding_note(key, padded))))
    return std::nullopt;
  return std::string(padded.substr(0, padded.find(' ')));
}

} // namespace custos::http
