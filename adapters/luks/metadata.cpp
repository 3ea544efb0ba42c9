#include "adapters/luks/metadata.hpp"

#include "adapters/json/json.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <charconv>
#include <optional>

namespace custos::luks {

namespace {

/// Twice the depth that libcryptsetup accepts, so that no token of another program is too deep.
constexpr std::size_t metadata_depth_max = 64;
/// The format allows 128 MiB of key slots; no size or offset in a header is larger than this.
constexpr std::uint64_t header_extent_bytes_max = 256U << 20U;

constexpr auto standard_ciphers =
    std::to_array<std::string_view>({"aes", "serpent", "twofish", "camellia", "aria", "sm4",
                                     "aegis128", "chacha20", "xchacha12,aes", "xchacha20,aes"});
constexpr auto standard_modes = std::to_array<std::string_view>(
    {"xts-plain64", "xts-plain", "xts-essiv:sha256", "xts-benbi", "xts-random", "cbc-essiv:sha256",
     "cbc-plain64", "cbc-plain", "lrw-benbi", "hctr2-plain64", "adiantum-plain64", "gcm-random",
     "random", "plain64"});
constexpr auto standard_integrity = std::to_array<std::string_view>(
    {"aead", "poly1305", "hmac(sha1)", "hmac(sha256)", "hmac(sha512)", "cmac(aes)"});

result<boost::json::value> parse_metadata(std::string_view metadata) {
  boost::json::parse_options options;
  options.max_depth = metadata_depth_max;
  options.allow_invalid_utf8 = true; // Tokens of other programs may contain any bytes.
  boost::json::error_code failed;
  auto parsed = boost::json::parse(metadata, failed, {}, options);
  if (failed)
    return make_error(errc::malformed, "the header's metadata is not JSON: " + failed.message());
  return parsed;
}

const boost::json::value* metadata_at(const boost::json::value& in, const std::string& pointer) {
  boost::json::error_code missing;
  return in.find_pointer(pointer, missing);
}

/// Returns the string at a JSON pointer, or an empty string if there is none.
std::string_view metadata_text(const boost::json::value& in, const std::string& pointer) {
  const auto* const found = metadata_at(in, pointer);
  return found != nullptr && found->is_string() ? std::string_view(found->get_string())
                                                : std::string_view();
}

/// Returns the number of members or elements at a JSON pointer, or zero if there are none.
std::size_t metadata_count(const boost::json::value& in, const std::string& pointer) {
  const auto* const found = metadata_at(in, pointer);
  if (found != nullptr && found->is_object())
    return found->get_object().size();
  return found != nullptr && found->is_array() ? found->get_array().size() : 0;
}

/// Reads a size or an offset. LUKS2 writes 64-bit numbers as strings.
result<std::uint64_t> metadata_extent(const boost::json::value& in, const std::string& pointer) {
  const auto digits = metadata_text(in, pointer);
  std::uint64_t number = 0;
  const auto* const end = digits.data() + digits.size();
  const auto parsed = std::from_chars(digits.data(), end, number);
  if (parsed.ec != std::errc() || parsed.ptr != end || number > header_extent_bytes_max)
    return make_error(errc::malformed, "the header has an invalid size or offset at " + pointer +
                                           ": \"" + std::string(digits) + "\"");
  return number;
}

std::size_t count_data_keys(const boost::json::value& header) {
  const auto* const digests = metadata_at(header, "/digests");
  if (digests == nullptr || !digests->is_object())
    return 0;
  return static_cast<std::size_t>(std::ranges::count_if(digests->get_object(), [](const auto& d) {
    return metadata_count(d.value(), "/segments") != 0;
  }));
}

bool is_standard_segment(const boost::json::value& segment) {
  const auto listed = [](const auto& list, std::string_view name) {
    return std::ranges::find(list, name) != list.end();
  };
  const auto encryption = metadata_text(segment, "/encryption");
  const auto dash = encryption.find('-');
  return dash != std::string_view::npos && listed(standard_ciphers, encryption.substr(0, dash)) &&
         listed(standard_modes, encryption.substr(dash + 1)) &&
         metadata_text(segment, "/iv_tweak") == "0" &&
         (metadata_at(segment, "/integrity") == nullptr ||
          listed(standard_integrity, metadata_text(segment, "/integrity/type")));
}

std::optional<key_slot> read_key_slot(const boost::json::value& header, std::string_view name) {
  key_slot out;
  const auto* const kdf = metadata_at(header, "/keyslots/" + std::string(name) + "/kdf");
  if (kdf == nullptr ||
      std::from_chars(name.data(), name.data() + name.size(), out.number).ec != std::errc())
    return std::nullopt;
  const auto* const count = metadata_at(*kdf, "/iterations");
  out.salt = metadata_text(*kdf, "/salt");
  out.has_quick_kdf = metadata_text(*kdf, "/type") == "pbkdf2" &&
                      metadata_text(*kdf, "/hash") == "sha256" && count != nullptr &&
                      count->is_int64() && count->get_int64() == random_key_iterations;
  return out;
}

} // namespace

result<data_layout> read_data_layout(std::string_view metadata) {
  CUSTOS_TRY(const auto header, parse_metadata(metadata));
  const auto* const segment = metadata_at(header, "/segments/0");
  if (segment == nullptr || metadata_count(header, "/segments") != 1 ||
      metadata_count(*segment, "/flags") != 0 || count_data_keys(header) != 1 ||
      metadata_count(header, "/config/requirements/mandatory") != 0)
    return make_error(errc::forbidden, "its data is not one segment with one key; if the volume "
                                       "is being re-encrypted, finish that and bind it again");
  data_layout out{json::canonical(*segment), is_standard_segment(*segment)};
  if (!json::is_utf8(out.segment))
    return make_error(errc::malformed, "its data segment is not valid UTF-8: " + out.segment);
  // libcryptsetup joins cipher and integrity into one name, and looks for cipher_null in all of it.
  if (metadata_text(*segment, "/type") != "crypt" ||
      metadata_text(*segment, "/encryption").starts_with("null") ||
      out.segment.find("cipher_null") != std::string::npos)
    return make_error(errc::forbidden,
                      "its header declares the data as not encrypted: " + out.segment);
  return out;
}

result<header_extents> read_header_extents(std::string_view metadata, int slot) {
  CUSTOS_TRY(const auto header, parse_metadata(metadata));
  const auto area = "/keyslots/" + std::to_string(slot) + "/area";
  if (metadata_at(header, area) == nullptr)
    return make_error(errc::forbidden, "key slot " + std::to_string(slot) +
                                           " does not exist; bind the volume again");
  header_extents out;
  CUSTOS_TRY(const auto json_bytes, metadata_extent(header, "/config/json_size"));
  CUSTOS_TRY(const auto slots_bytes, metadata_extent(header, "/config/keyslots_size"));
  CUSTOS_TRY(out.slot_offset, metadata_extent(header, area + "/offset"));
  CUSTOS_TRY(out.slot_bytes, metadata_extent(header, area + "/size"));
  out.metadata_bytes = 2 * (binary_header_bytes + json_bytes);
  out.total_bytes = out.metadata_bytes + slots_bytes;
  if (out.slot_offset < out.metadata_bytes || out.slot_offset + out.slot_bytes > out.total_bytes)
    return make_error(errc::malformed,
                      "key slot " + std::to_string(slot) + " lies outside the header");
  return out;
}

result<std::string> with_quick_digest(std::string_view metadata, std::string_view salt,
                                      std::string_view digest) {
  CUSTOS_TRY(auto header, parse_metadata(metadata));
  CUSTOS_TRY(const auto json_bytes, metadata_extent(header, "/config/json_size"));
  if (count_data_keys(header) != 1)
    return make_error(errc::malformed, "the header has no single digest of its data");
  for (auto& one : header.at("digests").get_object())
    if (metadata_count(one.value(), "/segments") != 0) {
      auto& members = one.value().get_object();
      members["type"] = "pbkdf2";
      members["hash"] = "sha256";
      members["iterations"] = random_key_iterations;
      members["salt"] = salt;
      members["digest"] = digest;
    }
  auto out = boost::json::serialize(header);
  if (out.size() >= json_bytes)
    return make_error(errc::malformed, "the header's metadata does not fit into its area");
  out.resize(json_bytes);
  return out;
}

result<header_contents> read_header_contents(std::string_view metadata) {
  CUSTOS_TRY(const auto header, parse_metadata(metadata));
  CUSTOS_TRY(const auto json_bytes, metadata_extent(header, "/config/json_size"));
  header_contents out;
  const std::uint64_t used = boost::json::serialize(header).size() + 1; // It ends with a NUL.
  out.free_bytes = json_bytes - std::min(json_bytes, used);
  const auto* const digests = metadata_at(header, "/digests");
  if (digests == nullptr || !digests->is_object())
    return out;
  for (const auto& digest : digests->get_object()) {
    if (metadata_count(digest.value(), "/segments") == 0)
      continue;
    for (std::size_t i = 0; i < metadata_count(digest.value(), "/keyslots"); ++i)
      if (auto slot = read_key_slot(
              header, metadata_text(digest.value(), "/keyslots/" + std::to_string(i))))
        out.slots.push_back(*std::move(slot));
  }
  return out;
}

} // namespace custos::luks
