#include "messages/configuration/sealed_form.hpp"

#include "adapters/crypto/crypto.hpp"

#include <algorithm>

namespace custos::cluster {

std::string text_of(const data_key_id& id) {
  return crypto::hex(id);
}

std::optional<data_key_id> data_key_id_of(std::string_view text) {
  const auto octets = crypto::from_hex(text);
  if (!octets || octets->size() != data_key_id_bytes || crypto::hex(*octets) != text)
    return std::nullopt;
  data_key_id out{};
  std::copy(octets->begin(), octets->end(), out.begin());
  return out;
}

std::optional<data_key_id> data_key_of(byte_view sealed) {
  if (sealed.size() < sealed_overhead_bytes || sealed.front() != sealed_version)
    return std::nullopt;
  data_key_id out{};
  std::copy_n(sealed.begin() + 1, out.size(), out.begin());
  return out;
}

} // namespace custos::cluster
