#include "adapters/octets/fields.hpp"

#include "adapters/octets/octets.hpp"

namespace custos {

namespace {

constexpr std::size_t header_bytes = 5;

} // namespace

crypto::secret_bytes concatenate_secret(const std::vector<byte_view>& parts) {
  std::size_t size = 0;
  for (const auto part : parts)
    size += part.size();
  crypto::secret_bytes out(size);
  auto* end = out.writable_secret().data();
  for (const auto part : parts)
    end = std::copy(part.begin(), part.end(), end);
  return out;
}

crypto::secret_bytes write_fields(std::uint8_t version, const std::vector<tagged_field>& fields) {
  octet_writer headers; // The values may be secret, so they do not pass through this writer.
  for (const auto& f : fields) {
    assert(f.value.size() <= std::numeric_limits<std::uint32_t>::max());
    headers.number(f.tag, 1).number(f.value.size(), 4);
  }
  std::vector<byte_view> parts{byte_view(&version, 1)};
  octet_reader next(headers.view());
  for (const auto& f : fields)
    parts.insert(parts.end(), {next.take(header_bytes), f.value});
  return concatenate_secret(parts);
}

result<std::vector<tagged_field>> read_fields(std::uint8_t version, byte_view octets) {
  if (octets.empty())
    return make_error(errc::malformed, "expected a version");
  if (octets.front() != version)
    return make_error(errc::unsupported, "expected version " + std::to_string(version));
  octet_reader in(octets.subspan(1));
  std::vector<tagged_field> out;
  while (in.left() > 0) {
    if (in.left() < header_bytes || out.size() == fields_max)
      return make_error(errc::malformed, "expected a tag and a length");
    auto& field = out.emplace_back();
    if (!in(field.tag, sized(field.value)))
      return make_error(errc::malformed, "expected as many bytes as the length says");
  }
  return out;
}

result<byte_view> one_field(const std::vector<tagged_field>& fields, std::uint8_t tag) {
  const auto has_tag = [tag](const tagged_field& f) { return f.tag == tag; };
  const auto found = std::find_if(fields.begin(), fields.end(), has_tag);
  if (found == fields.end() || std::any_of(found + 1, fields.end(), has_tag))
    return make_error(errc::malformed, "expected one field " + std::to_string(tag));
  return found->value;
}

} // namespace custos
