#include "adapters/debian/openpgp.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/octets/octets.hpp"
#include "adapters/text/strings.hpp"

#include <iterator>
#include <set>
#include <sstream>

namespace custos::debian {

namespace {

constexpr unsigned signature_tag = 2, secret_key_tag = 5, public_key_tag = 6, secret_subkey_tag = 7;
constexpr std::uint8_t key_revocation_type = 0x20;
constexpr std::size_t signatures_max = 16;

struct packet {
  unsigned tag = 0;
  byte_view body;
};

/// Fails for partial and indeterminate lengths, which keys and signatures never have.
result<std::vector<packet>> packets_in(byte_view data) {
  std::vector<packet> out;
  octet_reader in(data, "OpenPGP data");
  while (in.left() > 0) {
    const auto head = static_cast<unsigned>(in.number(1));
    in.check((head & 0x80U) != 0, "a packet");
    if ((head & 0x40U) == 0) {
      in.check((head & 3U) != 3, "a packet with a length");
      out.push_back({head >> 2U & 0xFU, in.part(std::size_t{1} << (head & 3U))});
      continue;
    }
    auto size = in.number(1);
    in.check(size < 224 || size == 255, "a packet with a length");
    if (size == 255)
      size = in.number(4);
    else if (size >= 192)
      size = ((size - 192) << 8U) + in.number(1) + 192;
    out.push_back({head & 0x3FU, in.take(size)});
  }
  CUSTOS_CHECK(in.status());
  return out;
}

/// Decodes the armoured block of this kind with which `rest` begins, and removes it from there.
result<bytes> take_armour(std::string_view& rest, const std::string& kind) {
  const auto last_line = "\n-----END PGP " + kind + "-----";
  const auto end = rest.find(last_line);
  if (!rest.starts_with("-----BEGIN PGP " + kind + "-----") || end == rest.npos)
    return make_error(errc::malformed, "expected a whole PGP " + kind);
  std::istringstream lines{std::string(rest.substr(0, end))};
  rest = text::trimmed(rest.substr(end + last_line.size()), " \t\r\n");
  std::string encoded;
  bool is_in_body = false, has_checksum = false;
  for (std::string line; std::getline(lines, line);) {
    const auto content = text::trimmed(line, " \t\r");
    if (!is_in_body)
      is_in_body = content.empty();
    else if (has_checksum)
      return make_error(errc::malformed, "expected nothing after the checksum of the PGP " + kind);
    else if (content.size() == 5 && content.starts_with('='))
      has_checksum = true;
    else
      encoded += content;
  }
  return crypto::from_base64(encoded);
}

/// Returns an empty text for keys of other versions than 4 and 6.
std::string fingerprint_of(byte_view key) {
  if (!key.empty() && key[0] == 4)
    return crypto::hex(crypto::digest(crypto::hash_alg::sha1,
                                      {octet_writer().number(0x99, 1).part(key, 2).view()}));
  if (!key.empty() && key[0] == 6)
    return crypto::hex(crypto::sha256(octet_writer().number(0x9B, 1).part(key, 4).view()));
  return {};
}

} // namespace

result<keyring> read_keyring(byte_view file) {
  constexpr std::string_view armour = "-----BEGIN PGP ";
  keyring out;
  auto rest = as_text(file);
  if (!file.empty() && (file[0] & 0x80U) != 0)
    out.packets = to_bytes(file);
  else if (std::ranges::any_of(file, [](auto byte) { return byte < '\t'; }))
    return make_error(errc::malformed, "expected either binary or armoured OpenPGP keys");
  else
    for (auto at = rest.find(armour); at != rest.npos; at = rest.find(armour)) {
      rest.remove_prefix(at);
      CUSTOS_TRY(const auto block, take_armour(rest, "PUBLIC KEY BLOCK"));
      out.packets.insert(out.packets.end(), block.begin(), block.end());
    }
  CUSTOS_TRY(const auto packets, packets_in(out.packets));
  std::set<std::string> fingerprints;
  std::string key;
  for (const auto& one : packets) {
    if (one.tag == secret_key_tag || one.tag == secret_subkey_tag)
      return make_error(errc::invalid_argument, "expected public keys, and found a secret key");
    if (one.tag == public_key_tag)
      fingerprints.insert(key = fingerprint_of(one.body));
    if (one.tag == signature_tag && one.body.size() > 1 && one.body[1] == key_revocation_type)
      fingerprints.erase(key);
  }
  fingerprints.erase("");
  if (fingerprints.empty())
    return make_error(errc::malformed,
                      "expected OpenPGP public keys, and found none that is not revoked");
  out.fingerprints.assign(fingerprints.begin(), fingerprints.end());
  return out;
}

result<void> check_clearsigned(std::string_view text) {
  // Signed lines that begin with a dash are escaped, so the next such line begins the signatures.
  const auto end = text.find("\n--");
  if (!text.starts_with("-----BEGIN PGP SIGNED MESSAGE-----") || end == text.npos)
    return make_error(errc::malformed, "expected a PGP SIGNED MESSAGE");
  auto rest = text.substr(end + 1);
  CUSTOS_TRY(const auto signatures, take_armour(rest, "SIGNATURE"));
  CUSTOS_TRY(const auto packets, packets_in(signatures));
  if (!rest.empty() || packets.empty() || packets.size() > signatures_max ||
      std::ranges::any_of(packets, [](const packet& one) { return one.tag != signature_tag; }))
    return make_error(errc::malformed, "expected 1 to 16 signatures, and nothing after them");
  return {};
}

std::vector<std::string> good_signers(std::string_view status) {
  constexpr std::size_t primary_key_field = 11;
  std::set<std::string> out;
  std::istringstream lines{std::string(status)};
  bool is_good = false;
  for (std::string line; std::getline(lines, line);) {
    std::istringstream in(line);
    const std::vector<std::string> words{std::istream_iterator<std::string>(in), {}};
    if (words.size() < 2 || words[0] != "[GNUPG:]")
      continue;
    if (words[1] == "BADSIG")
      return {};
    if (words[1] == "VALIDSIG" && is_good && words.size() > primary_key_field)
      out.insert(text::lower_case(words[primary_key_field]));
    if (words[1].ends_with("SIG"))
      is_good = words[1] == "GOODSIG";
  }
  return {out.begin(), out.end()};
}

} // namespace custos::debian
