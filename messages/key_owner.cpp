#include "messages/key_owner.hpp"

#include "messages/config_commands.hpp"

#include <algorithm>
#include <charconv>

namespace custos {

owner_id tpm_id(byte_view ek_spki_sha256) {
  owner_id id{};
  std::ranges::copy(ek_spki_sha256.first(std::min(id.size(), ek_spki_sha256.size())), id.begin());
  return id;
}

std::string to_hex(const owner_id& id) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out(2 * id.size(), '0');
  for (std::size_t i = 0; i < id.size(); ++i) {
    out[2 * i] = digits[id[i] >> 4U];
    out[2 * i + 1] = digits[id[i] & 0xFU];
  }
  return out;
}

std::string to_string(const key_owner& owner) {
  if (owner.kind == owner_kind::host)
    return to_hex(owner.id) + "-" + std::to_string(owner.generation);
  return owner.kind == owner_kind::group ? "group-" + to_hex(owner.id) : "shared";
}

std::optional<key_owner> parse_host_owner(std::string_view text) {
  constexpr std::size_t generation_at = 2 * owner_id_bytes + 1;
  if (text.size() <= generation_at)
    return std::nullopt;
  key_owner owner{owner_kind::host};
  for (std::size_t i = 0; i < owner_id_bytes; ++i)
    std::from_chars(&text[2 * i], &text[2 * i + 2], owner.id[i], 16);
  std::from_chars(&text[generation_at], text.data() + text.size(), owner.generation);
  // Each owner has one spelling, so this also finds everything that did not parse.
  return to_string(owner) == text ? std::optional(owner) : std::nullopt;
}

std::optional<owner_choice> parse_owner_choice(std::string_view text) {
  constexpr std::string_view group_prefix = "group:";
  if (text == "host")
    return owner_choice{owner_kind::host, {}};
  if (text == "shared")
    return owner_choice{owner_kind::shared, {}};
  if (text.starts_with(group_prefix) && is_object_name(text.substr(group_prefix.size())))
    return owner_choice{owner_kind::group, text.substr(group_prefix.size())};
  return std::nullopt;
}

} // namespace custos
