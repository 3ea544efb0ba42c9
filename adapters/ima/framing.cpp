#include "adapters/ima/templates.hpp"

namespace custos::ima {

namespace {

error no_entry(std::size_t offset) {
  auto e =
      make_error(errc::malformed, "IMA log: no entry begins at offset " + std::to_string(offset));
  e.check = "ima-log";
  return e;
}

entry_run count_lines(std::string_view text, std::uint64_t entries_max) {
  entry_run out;
  while (out.entries < entries_max) {
    const auto end = text.find('\n', out.octets);
    if (end == std::string_view::npos)
      break;
    out.octets = end + 1;
    ++out.entries;
  }
  return out;
}

/// Whether the whole entry is there.
bool take_binary(little_endian_reader& in, std::size_t hash_bytes, bool& malformed) {
  in.take(4 + hash_bytes);
  std::uint32_t name_bytes = 0;
  if (!in(name_bytes))
    return false;
  malformed = name_bytes == 0 || name_bytes > template_chars_max;
  if (malformed)
    return false;
  const auto* const form = find_template(as_text(in.take(name_bytes)));
  // The oldest template has no length of its own: a digest, and the name of a file.
  if (form != nullptr && form->kind == template_kind::ima)
    in.take(old_digest_bytes);
  byte_view skipped;
  return in(sized(skipped));
}

} // namespace

result<entry_run> count_entries(byte_view piece, std::uint64_t entries_max) {
  if (looks_ascii(piece))
    return count_lines(as_text(piece), entries_max);
  entry_run out;
  const auto alg = binary_template_alg(piece);
  if (!alg) {
    if (piece.size() >= binary_head_bytes_max)
      return no_entry(0);
    return out;
  }
  little_endian_reader in(piece);
  bool malformed = false;
  while (out.entries < entries_max && take_binary(in, crypto::digest_size(*alg), malformed)) {
    ++out.entries;
    out.octets = in.offset();
  }
  if (malformed)
    return no_entry(out.octets);
  return out;
}

} // namespace custos::ima
