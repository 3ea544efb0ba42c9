#include "cluster/backup/header.hpp"

#include "adapters/crypto/succession.hpp"
#include "adapters/jose/jose.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/strings.hpp"
#include "messages/config_commands.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <limits>

namespace custos::backup {

namespace bj = boost::json;

namespace {

constexpr std::size_t id_digits = 32;
constexpr std::size_t digest_digits = 64;
constexpr std::size_t text_bytes_max = 128;
constexpr std::size_t pem_bytes_max = 16U << 10U;
constexpr std::size_t signature_bytes_max = 1024;
constexpr std::size_t wrapped_key_bytes = 40; // 32 octets under AES-KWP
constexpr std::int64_t number_max = std::numeric_limits<std::int64_t>::max();
constexpr std::string_view signature_label = "custos-backup-signature-v1\n";
constexpr std::string_view mac_label = "custos-backup-header-v1\n";

constexpr std::string_view passphrase_type = "passphrase";
constexpr std::string_view public_key_type = "p256";

error expected(const std::string& field, const std::string& what) {
  return field_error(errc::malformed, field, "expected " + what);
}

// ---- writing ------------------------------------------------------------------------------------

bj::object json_of(const description& d) {
  bj::object out{{"kind", to_string(d.kind)},
                 {"id", d.id},
                 {"name", d.name},
                 {"fingerprint", d.fingerprint},
                 {"created", d.created},
                 {"program", d.program},
                 {"objects", bj::value_from(d.objects)},
                 {"signer", d.signer.pem()}};
  if (d.kind == content_kind::cluster) {
    out["cluster_id"] = d.cluster_id;
    out["revision"] = d.revision;
  }
  if (d.history)
    out["history"] = bj::object{{"era", d.history->era.number},
                                {"ended", bj::value_from(d.history->era.ended)},
                                {"position", d.history->position}};
  if (d.history && !d.history->links.empty())
    out["history"].get_object()["links"] = crypto::pem_of_all(d.history->links);
  return out;
}

bj::object json_of(const sealed_part& s) {
  return {{"bytes", s.bytes}, {"sha256", crypto::hex(s.sha256)}};
}

bj::object json_of(const recipient& r) {
  if (r.how == recipient::way::public_key)
    return {{"type", public_key_type}, {"thumbprint", r.thumbprint}, {"jwe", r.jwe}};
  bj::object out{{"type", passphrase_type},
                 {"salt", crypto::base64url(r.salt)},
                 {"wrapped_key", crypto::base64url(r.wrapped_key)}};
  if (r.kdf == recipient::passphrase_kdf::pbkdf2)
    out["pbkdf2_sha256"] = bj::object{{"iterations", pbkdf2_iterations}};
  else
    out["scrypt"] = bj::object{{"n", scrypt_n}, {"r", scrypt_r}, {"p", scrypt_p}};
  return out;
}

bj::object signed_members(const header& h) {
  return {{"format", file_format}, {"about", json_of(h.about)}, {"sealed", json_of(h.sealed)}};
}

bj::object members_without_mac(const header& h) {
  auto out = signed_members(h);
  bj::array recipients;
  for (const auto& r : h.recipients)
    recipients.push_back(json_of(r));
  out["recipients"] = std::move(recipients);
  out["signature"] = bj::object{{"algorithm", signature_algorithm(h.about.signer.public_key())},
                                {"value", crypto::base64url(h.signature)}};
  return out;
}

// ---- reading ------------------------------------------------------------------------------------

bool is_printable(std::string_view s) {
  return !s.empty() && std::all_of(s.begin(), s.end(), [](char c) { return c >= ' ' && c <= '~'; });
}

bool is_timestamp(std::string_view s) {
  constexpr std::string_view form = "dddd-dd-ddTdd:dd:ddZ";
  return s.size() == form.size() &&
         std::equal(s.begin(), s.end(), form.begin(), [](char c, char wanted) {
           return wanted == 'd' ? c >= '0' && c <= '9' : c == wanted;
         });
}

result<std::string> hex_member(json::object& o, std::string_view name, std::size_t digits) {
  CUSTOS_TRY(auto value, o.string(name, digits));
  if (!text::is_lower_hex(value, digits))
    return expected(o.path() + "/" + std::string(name),
                    std::to_string(digits) + " hex digits in lower case");
  return value;
}

result<crypto::sha256_digest> digest_member(json::object& o, std::string_view name) {
  CUSTOS_TRY(const auto digits, hex_member(o, name, digest_digits));
  CUSTOS_TRY(const auto octets, crypto::from_hex(digits));
  crypto::sha256_digest out{};
  std::copy(octets.begin(), octets.end(), out.begin());
  return out;
}

result<std::string> text_member(json::object& o, std::string_view name) {
  CUSTOS_TRY(auto value, o.string(name, text_bytes_max));
  if (!is_printable(value))
    return expected(o.path() + "/" + std::string(name), "printable ASCII characters");
  return value;
}

result<std::map<std::string, std::uint64_t>> read_counts(json::object o) {
  std::map<std::string, std::uint64_t> out;
  const auto names = o.names();
  if (names.size() > object_kinds_max)
    return expected(o.path(), "at most " + std::to_string(object_kinds_max) + " kinds");
  for (const auto& name : names) {
    if (!is_object_name(name))
      return expected(o.path(), "names of kinds of objects");
    CUSTOS_TRY(const auto count, o.integer(name, 1, number_max));
    out.emplace(name, static_cast<std::uint64_t>(count));
  }
  return out;
}

result<place_in_history> read_history(json::object o) {
  place_in_history out;
  CUSTOS_TRY(out.era.number, o.integer("era", 0, INT32_MAX));
  CUSTOS_TRY(const auto ended, o.array("ended", protocol::ended_eras_max));
  for (const auto& item : ended) {
    CUSTOS_TRY(auto id, item.as_string(id_digits));
    if (!text::is_lower_hex(id, id_digits))
      return expected(o.path() + "/ended", "the ids of clusters");
    out.era.ended.push_back(std::move(id));
  }
  CUSTOS_TRY(const auto position, o.integer("position", 0, number_max));
  out.position = static_cast<std::uint64_t>(position);
  CUSTOS_TRY(const auto links, o.optional_string("links", header_bytes_max));
  if (links) {
    CUSTOS_TRY(out.links, crypto::certificates_from_pem(as_bytes(*links)));
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

result<description> read_description(json::object o) {
  description out;
  CUSTOS_TRY(const auto kind, o.string("kind", text_bytes_max));
  if (kind != "cluster" && kind != "coordinator")
    return expected(o.path() + "/kind", "cluster or coordinator");
  out.kind = kind == "cluster" ? content_kind::cluster : content_kind::coordinator;
  CUSTOS_TRY(out.id, hex_member(o, "id", id_digits));
  CUSTOS_TRY(out.name, text_member(o, "name"));
  CUSTOS_TRY(out.fingerprint, hex_member(o, "fingerprint", digest_digits));
  CUSTOS_TRY(out.created, o.string("created", text_bytes_max));
  if (!is_timestamp(out.created))
    return expected(o.path() + "/created", "a time as in 2026-01-02T03:04:05Z");
  CUSTOS_TRY(out.program, text_member(o, "program"));
  CUSTOS_TRY(auto objects, o.child("objects"));
  CUSTOS_TRY(out.objects, read_counts(std::move(objects)));
  CUSTOS_TRY(const auto pem, o.string("signer", pem_bytes_max));
  auto signer = crypto::certificate_from_pem(as_bytes(pem));
  if (!signer)
    return expected(o.path() + "/signer", "one certificate in PEM");
  out.signer = *std::move(signer);
  if (out.kind == content_kind::cluster) {
    CUSTOS_TRY(out.cluster_id, hex_member(o, "cluster_id", id_digits));
    CUSTOS_TRY(const auto revision, o.integer("revision", 0, number_max));
    out.revision = static_cast<std::uint64_t>(revision);
    CUSTOS_TRY(auto history, o.optional_child("history"));
    if (history) {
      CUSTOS_TRY(out.history, read_history(*std::move(history)));
    }
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

result<sealed_part> read_sealed(json::object o) {
  sealed_part out;
  CUSTOS_TRY(const auto size, o.integer("bytes", chunk_tag_bytes + 1, sealed_bytes_max));
  out.bytes = static_cast<std::uint64_t>(size);
  CUSTOS_TRY(out.sha256, digest_member(o, "sha256"));
  CUSTOS_CHECK(o.finish());
  return out;
}

result<void> check_costs(json::object o,
                         std::initializer_list<std::pair<const char*, std::uint64_t>> wanted) {
  for (const auto& [name, value] : wanted) {
    CUSTOS_TRY(const auto found, o.integer(name, 1, number_max));
    if (static_cast<std::uint64_t>(found) != value)
      return field_error(errc::unsupported, o.path() + "/" + name,
                         "expected " + std::to_string(value));
  }
  return o.finish();
}

result<recipient::passphrase_kdf> read_kdf(json::object& o) {
  if (o.has("pbkdf2_sha256")) {
    CUSTOS_TRY(auto costs, o.child("pbkdf2_sha256"));
    CUSTOS_CHECK(check_costs(std::move(costs), {{"iterations", pbkdf2_iterations}}));
    return recipient::passphrase_kdf::pbkdf2;
  }
  CUSTOS_TRY(auto costs, o.child("scrypt"));
  CUSTOS_CHECK(check_costs(std::move(costs), {{"n", scrypt_n}, {"r", scrypt_r}, {"p", scrypt_p}}));
  return recipient::passphrase_kdf::scrypt;
}

result<recipient> read_recipient(json::object o) {
  recipient out;
  CUSTOS_TRY(const auto type, o.string("type", text_bytes_max));
  if (type == public_key_type) {
    out.how = recipient::way::public_key;
    CUSTOS_TRY(out.thumbprint, text_member(o, "thumbprint"));
    CUSTOS_TRY(out.jwe, o.string("jwe", jose::token_bytes_max));
  } else if (type == passphrase_type) {
    CUSTOS_TRY(out.kdf, read_kdf(o));
    CUSTOS_TRY(out.salt, o.base64url("salt", salt_bytes));
    CUSTOS_TRY(out.wrapped_key, o.base64url("wrapped_key", wrapped_key_bytes));
    if (out.salt.size() != salt_bytes || out.wrapped_key.size() != wrapped_key_bytes)
      return expected(o.path(), "a salt of " + std::to_string(salt_bytes) +
                                    " and a wrapped key of " + std::to_string(wrapped_key_bytes) +
                                    " octets");
  } else {
    return expected(o.path() + "/type", "passphrase or p256");
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

result<std::vector<recipient>> read_recipients(json::object& o) {
  CUSTOS_TRY(const auto items, o.array("recipients", recipients_max));
  std::vector<recipient> out;
  for (const auto& item : items) {
    CUSTOS_TRY(auto one, item.as_object());
    CUSTOS_TRY(auto read, read_recipient(std::move(one)));
    out.push_back(std::move(read));
  }
  if (out.empty())
    return expected("/recipients", "at least one recipient");
  return out;
}

result<bytes> read_signature(json::object o, const crypto::certificate& signer) {
  CUSTOS_TRY(const auto algorithm, o.string("algorithm", text_bytes_max));
  const auto wanted = signature_algorithm(signer.public_key());
  if (wanted.empty() || algorithm != wanted)
    return expected(o.path() + "/algorithm", "the algorithm of the signer's key");
  CUSTOS_TRY(auto value, o.base64url("value", signature_bytes_max));
  CUSTOS_CHECK(o.finish());
  return value;
}

crypto::hash_alg hash_for(crypto::key_type type) {
  return type == crypto::key_type::p384 ? crypto::hash_alg::sha384 : crypto::hash_alg::sha256;
}

} // namespace

std::string_view to_string(content_kind kind) {
  return kind == content_kind::cluster ? "cluster" : "coordinator";
}

std::string_view signature_algorithm(const crypto::key& key) {
  for (const auto alg : jose::signature_algorithms)
    if (jose::fits(alg, key.type()))
      return alg;
  return {};
}

result<bytes> sign_header(const header& h, const crypto::key& private_key) {
  const auto octets = signed_octets(h);
  const auto type = private_key.type();
  if (type == crypto::key_type::other)
    return make_error(errc::unsupported,
                      "a backup is signed with a key on P-256 or P-384, or with an RSA key");
  return type == crypto::key_type::rsa
             ? crypto::rsapss_sign(private_key, hash_for(type), as_bytes(octets))
             : crypto::ecdsa_sign(private_key, hash_for(type), as_bytes(octets));
}

result<void> check_signature(const header& h) {
  const auto octets = signed_octets(h);
  const auto key = h.about.signer.public_key();
  const auto type = key.type();
  const bool good =
      type == crypto::key_type::rsa
          ? crypto::rsapss_verify(key, hash_for(type), as_bytes(octets), h.signature,
                                  crypto::pss_salt::digest_size)
          : type != crypto::key_type::other &&
                crypto::ecdsa_verify(key, hash_for(type), as_bytes(octets), h.signature);
  if (!good)
    return field_error(errc::crypto_failure, "/signature",
                       "the signature is not that of the signer named in the file over this "
                       "description: it was changed");
  return {};
}

std::string signed_octets(const header& h) {
  return std::string(signature_label) + json::canonical(signed_members(h));
}

std::string mac_octets(const header& h) {
  return std::string(mac_label) + json::canonical(members_without_mac(h));
}

std::string write_header(const header& h) {
  auto members = members_without_mac(h);
  members["mac"] = crypto::hex(h.mac);
  return json::canonical(members) + "\n";
}

result<header> parse_header(std::string_view line) {
  CUSTOS_TRY(auto o, json::parse_object(line, header_bytes_max));
  CUSTOS_TRY(const auto format, o.string("format", text_bytes_max));
  if (format != file_format)
    return field_error(errc::unsupported, "/format", "expected " + std::string(file_format));
  header out;
  CUSTOS_TRY(auto about, o.child("about"));
  CUSTOS_TRY(out.about, read_description(std::move(about)));
  CUSTOS_TRY(auto sealed, o.child("sealed"));
  CUSTOS_TRY(out.sealed, read_sealed(std::move(sealed)));
  CUSTOS_TRY(out.recipients, read_recipients(o));
  CUSTOS_TRY(auto signature, o.child("signature"));
  CUSTOS_TRY(out.signature, read_signature(std::move(signature), out.about.signer));
  CUSTOS_TRY(out.mac, digest_member(o, "mac"));
  CUSTOS_CHECK(o.finish());
  // One header, one spelling: what a change could hide in is not there.
  auto again = write_header(out);
  again.pop_back();
  if (again != line)
    return expected("", "the header in canonical form");
  return out;
}

} // namespace custos::backup
