#include "messages/protocol/gateway/wire.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/jose/jose.hpp"
#include "adapters/jose/p256_jwk.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/writer.hpp"
#include "adapters/text/characters.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "messages/protocol/gateway/next_boot_wire.hpp"
#include "messages/protocol/gateway/wire_detail.hpp"
#include "messages/protocol/software/documents.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

constexpr std::size_t host_bytes_max = 128;
constexpr std::size_t certificate_bytes_max = 16384;
constexpr std::size_t certificates_max = 5;
constexpr std::size_t structure_bytes_max = 4096;
constexpr std::size_t event_log_bytes_max = 4U << 20U;
constexpr std::size_t ima_log_bytes_max = 4U << 20U;
constexpr std::size_t ima_receipt_bytes_max = 4096;
constexpr std::size_t granted_body_bytes_max = 256U << 10U;
constexpr std::size_t os_log_bytes_max = 1U << 20U;
/// Far above what a kernel can log; keeps arithmetic on counts from overflowing.
constexpr std::int64_t ima_entries_max = 1LL << 40U;
constexpr std::size_t pcr_values_max = 16 * 24;
constexpr std::size_t banks_max = 16;
constexpr std::size_t challenge_bytes_usual = 320;
constexpr std::size_t granted_bytes_usual = 160; ///< beside the tokens
constexpr std::size_t text_bytes_max = 16384;
/// Evidence: logs in base64url and everything beside them.
constexpr std::size_t evidence_body_bytes_max = 8U << 20U;

result<pcr_value> read_pcr(json::object o) {
  pcr_value p;
  CUSTOS_TRY(const auto bank, o.string("bank", 16));
  const auto alg = crypto::hash_alg_of(bank);
  if (!alg)
    return field_error(errc::invalid_argument, o.path() + "/bank", alg.failure().message);
  p.bank = static_cast<std::uint16_t>(*alg);
  CUSTOS_TRY(const auto pcr, o.integer("pcr", 0, 23));
  p.pcr = static_cast<std::uint32_t>(pcr);
  CUSTOS_TRY(p.value, o.hex("value", 64));
  if (p.value.size() != crypto::digest_size(*alg))
    return field_error(errc::invalid_argument, o.path() + "/value",
                       "expected " + std::to_string(crypto::digest_size(*alg)) +
                           " octets in bank " + bank);
  CUSTOS_CHECK(o.finish());
  return p;
}

/// The members of the JWK are judged by the JOSE adapter.
result<bytes> read_transport_key(json::object jwk) {
  auto spki = jose::p256_spki_of_jwk(jwk);
  if (!spki)
    return field_error(errc::invalid_argument, spki.failure().field, spki.failure().message);
  return spki;
}

/// The optional members of evidence.
result<void> read_options(json::object& o, evidence& e) {
  CUSTOS_TRY(e.ima_log, or_default(o.optional_base64url("ima_log", ima_log_bytes_max)));
  CUSTOS_TRY(const auto first, or_default(o.optional_integer("ima_first", 0, ima_entries_max)));
  e.ima_first = static_cast<std::uint64_t>(first);
  CUSTOS_TRY(e.os_log, or_default(o.optional_base64url("os_log", os_log_bytes_max)));
  CUSTOS_TRY(e.ima_receipt, or_default(o.optional_string("ima_receipt", ima_receipt_bytes_max)));
  CUSTOS_TRY(e.ima_more, or_default(o.optional_boolean("ima_more")));
  CUSTOS_TRY(e.software_receipt, o.optional_string("software_receipt", software_receipt_bytes_max));
  CUSTOS_TRY(auto next, o.optional_child("next_boot"));
  if (next) {
    CUSTOS_TRY(e.next_boot, read_predicted_boot(*std::move(next)));
  }
  return {};
}

/// `log_member` has the boot log, or names it. Without the IMA log.
result<bj::object> evidence_object_of(const evidence& e, std::string_view log_member,
                                      bj::string log) {
  CUSTOS_TRY(const auto key, crypto::public_key_from_spki(e.transport_key));
  bj::array pcrs;
  for (const auto& p : e.pcrs)
    pcrs.push_back(bj::object{{"bank", crypto::to_string(static_cast<crypto::hash_alg>(p.bank))},
                              {"pcr", p.pcr},
                              {"value", crypto::hex(p.value)}});
  bj::object o{{"host", e.host},
               {"ticket", e.ticket},
               {"quote", b64(e.quote)},
               {"signature", b64(e.signature)},
               {"ak_certificate", b64(e.ak_certificate)},
               {"pcrs", std::move(pcrs)},
               {log_member, std::move(log)},
               {"transport_key", jose::jwk_of(key, "", "")}};
  if (e.ima_first != 0)
    o["ima_first"] = e.ima_first;
  if (e.reporting)
    o["reporting"] = true;
  if (!e.os_log.empty())
    o["os_log"] = b64(e.os_log);
  if (!e.ima_receipt.empty())
    o["ima_receipt"] = e.ima_receipt;
  if (e.ima_more)
    o["ima_more"] = true;
  if (e.software_receipt)
    o["software_receipt"] = *e.software_receipt;
  if (e.next_boot)
    o["next_boot"] = json_of(*e.next_boot);
  return o;
}

result<crypto::sha256_digest> read_sha256(json::object& o, const char* name) {
  crypto::sha256_digest out{};
  CUSTOS_TRY(const auto digest, o.hex(name, out.size()));
  if (digest.size() != out.size())
    return field_error(errc::invalid_argument, std::string("/") + name, "expected 32 octets");
  std::ranges::copy(digest, out.begin());
  return out;
}

/// The members that every form of evidence has.
result<evidence> read_quoted(json::object& o) {
  evidence e;
  CUSTOS_TRY(e.host, o.string("host", host_bytes_max));
  CUSTOS_TRY(e.ticket, o.string("ticket", 512));
  CUSTOS_TRY(e.quote, o.base64url("quote", structure_bytes_max));
  CUSTOS_TRY(e.signature, o.base64url("signature", structure_bytes_max));
  CUSTOS_TRY(e.reporting, or_default(o.optional_boolean("reporting")));
  return e;
}

/// All members but the one for the boot log.
result<evidence> read_evidence(json::object& o) {
  CUSTOS_TRY(auto e, read_quoted(o));
  CUSTOS_TRY(e.ak_certificate, o.base64url("ak_certificate", 8 * certificate_bytes_max));
  CUSTOS_TRY(const auto items, o.array("pcrs", pcr_values_max));
  e.pcrs.reserve(items.size());
  for (const auto& item : items) {
    CUSTOS_TRY(auto member, item.as_object());
    CUSTOS_TRY(auto p, read_pcr(std::move(member)));
    e.pcrs.push_back(std::move(p));
  }
  CUSTOS_TRY(auto jwk, o.child("transport_key"));
  CUSTOS_TRY(e.transport_key, read_transport_key(std::move(jwk)));
  CUSTOS_CHECK(read_options(o, e));
  return e;
}

/// The host sends the token on as a header field: nothing may be in it that ends one (RFC
/// 7515, 3.1).
bool is_compact(std::string_view token) {
  // A table: the processor cannot foresee which kind the next character is.
  static constexpr auto fits = [] {
    std::array<bool, 256> out{};
    for (std::size_t c = 0; c < out.size(); ++c)
      out[c] = text::is_name_character(static_cast<char>(c));
    return out;
  }();
  return !token.empty() && std::ranges::all_of(as_bytes(token), [](auto c) { return fits[c]; });
}

} // namespace

std::string encode_attestation_key_request(const attestation_key_request& r) {
  bj::object o{{"host", r.host}, {"ek_public", b64(r.ek_public)}, {"ak_public", b64(r.ak_public)}};
  if (!r.ek_certificate.empty())
    o["ek_certificate"] = b64(r.ek_certificate);
  if (!r.ek_intermediates.empty()) {
    bj::array list;
    for (const auto& der : r.ek_intermediates)
      list.push_back(b64(der));
    o["ek_intermediates"] = std::move(list);
  }
  return bj::serialize(o);
}

result<attestation_key_request> decode_attestation_key_request(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, 4 * small_body_bytes_max));
  attestation_key_request r;
  CUSTOS_TRY(r.host, o.string("host", host_bytes_max));
  CUSTOS_TRY(r.ek_public, o.base64url("ek_public", structure_bytes_max));
  CUSTOS_TRY(r.ak_public, o.base64url("ak_public", structure_bytes_max));
  CUSTOS_TRY(r.ek_certificate,
             or_default(o.optional_base64url("ek_certificate", certificate_bytes_max)));
  CUSTOS_TRY(const auto items, o.array("ek_intermediates", certificates_max, true));
  for (const auto& item : items) {
    CUSTOS_TRY(const auto text, item.as_string(certificate_bytes_max * 2));
    const auto path = "/ek_intermediates/" + std::to_string(r.ek_intermediates.size());
    auto der = crypto::from_base64url(text);
    if (!der)
      return field_error(errc::invalid_argument, path, der.failure().message);
    if (der->size() > certificate_bytes_max)
      return field_error(errc::too_large, path,
                         "expected a certificate of at most " +
                             std::to_string(certificate_bytes_max) + " bytes");
    r.ek_intermediates.push_back(*std::move(der));
  }
  CUSTOS_CHECK(o.finish());
  return r;
}

result<std::string> encode_evidence(const evidence& e) {
  CUSTOS_TRY(auto o, evidence_object_of(e, "event_log", b64(e.event_log)));
  if (!e.ima_log.empty())
    o["ima_log"] = b64(e.ima_log);
  return bj::serialize(o);
}

result<evidence> decode_evidence(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, evidence_body_bytes_max));
  CUSTOS_TRY(auto e, read_evidence(o));
  CUSTOS_TRY(e.event_log, o.base64url("event_log", event_log_bytes_max));
  CUSTOS_CHECK(o.finish());
  return e;
}

result<std::string> encode_evidence_by_digest(const evidence& e) {
  const auto digest = crypto::hex(crypto::sha256(e.event_log));
  CUSTOS_TRY(auto o, evidence_object_of(e, "event_log_sha256", bj::string(digest)));
  if (e.software_receipt && !e.ima_log.empty())
    o["ima_log"] = b64(e.ima_log);
  return bj::serialize(o);
}

result<evidence_by_digest> decode_evidence_by_digest(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, evidence_body_bytes_max));
  evidence_by_digest e;
  CUSTOS_TRY(e.rest, read_evidence(o));
  CUSTOS_TRY(e.event_log_sha256, read_sha256(o, "event_log_sha256"));
  CUSTOS_CHECK(o.finish());
  return e;
}

std::string encode_renewal(const evidence& e) {
  std::string out;
  json::writer w(out);
  w.begin_object();
  w.name("host").string(e.host).name("ticket").string(e.ticket);
  w.name("quote").base64url(e.quote).name("signature").base64url(e.signature);
  w.name("ak_certificate_sha256").hex(crypto::sha256(e.ak_certificate));
  if (e.reporting)
    w.name("reporting").boolean(true);
  w.end_object();
  return out;
}

result<renewal> decode_renewal(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, small_body_bytes_max));
  renewal r;
  CUSTOS_TRY(r.rest, read_quoted(o));
  CUSTOS_TRY(r.ak_certificate_sha256, read_sha256(o, "ak_certificate_sha256"));
  CUSTOS_CHECK(o.finish());
  return r;
}

std::string encode_generate(std::uint32_t key_bytes, byte_view context, std::string_view owner) {
  auto body = with_context({{"bytes", key_bytes}}, context);
  if (!owner.empty())
    body["owner"] = owner;
  return bj::serialize(body);
}

result<generate_key> decode_generate(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, small_body_bytes_max));
  generate_key r;
  CUSTOS_TRY(const auto n, o.optional_integer("bytes", kek_bytes_min, kek_bytes_max));
  r.key_bytes = static_cast<std::uint32_t>(n.value_or(32));
  CUSTOS_TRY(r.context, context_of(o));
  CUSTOS_TRY(r.owner, requested_owner(o));
  CUSTOS_CHECK(o.finish());
  return r;
}

std::string encode_decrypt(byte_view ciphertext, byte_view context) {
  return bj::serialize(with_context({{"ciphertext", b64(ciphertext)}}, context));
}

result<decrypt_key> decode_decrypt(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, small_body_bytes_max));
  decrypt_key r;
  CUSTOS_TRY(r.ciphertext, o.base64url("ciphertext", kek_ciphertext_bytes_max));
  CUSTOS_TRY(r.context, context_of(o));
  CUSTOS_CHECK(o.finish());
  return r;
}

std::string encode_challenge(const challenge& c) {
  std::string out;
  out.reserve(challenge_bytes_usual);
  json::writer w(out);
  w.begin_object();
  w.name("nonce").base64url(c.nonce).name("ticket").string(c.ticket);
  w.name("expires").number(c.expires);
  if (!c.banks.empty()) {
    w.name("banks").begin_array();
    for (const auto alg : c.banks)
      w.string(crypto::to_string(static_cast<crypto::hash_alg>(alg)));
    w.end_array();
  }
  if (c.takes_next_boot)
    w.name("takes_next_boot").boolean(true);
  if (c.takes_boot_menu)
    w.name("takes_boot_menu").boolean(true);
  if (c.judges_software)
    w.name("judges_software").boolean(true);
  w.end_object();
  return out;
}

result<challenge> decode_challenge(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, small_body_bytes_max));
  challenge c;
  CUSTOS_TRY(c.nonce, o.base64url("nonce", 64));
  CUSTOS_TRY(c.ticket, o.string("ticket", 512));
  CUSTOS_TRY(c.expires, o.integer("expires", 0, INT64_MAX));
  CUSTOS_TRY(const auto banks, o.array("banks", banks_max, true));
  for (const auto& bank : banks) {
    CUSTOS_TRY(const auto name, bank.as_string(16));
    // A bank of a later version is none that this host could quote.
    if (const auto alg = crypto::hash_alg_of(name))
      c.banks.push_back(static_cast<std::uint16_t>(*alg));
  }
  CUSTOS_TRY(c.takes_next_boot, or_default(o.optional_boolean("takes_next_boot")));
  CUSTOS_TRY(c.takes_boot_menu, or_default(o.optional_boolean("takes_boot_menu")));
  CUSTOS_TRY(c.judges_software, or_default(o.optional_boolean("judges_software")));
  return c;
}

std::string encode_attestation_key_issued(const attestation_key_issued& i) {
  return bj::serialize(bj::object{{"credential_blob", b64(i.credential_blob)},
                                  {"encrypted_secret", b64(i.encrypted_secret)},
                                  {"encrypted_certificate", b64(i.encrypted_certificate)}});
}

result<attestation_key_issued> decode_attestation_key_issued(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, 4 * small_body_bytes_max));
  attestation_key_issued i;
  CUSTOS_TRY(i.credential_blob, o.base64url("credential_blob", structure_bytes_max));
  CUSTOS_TRY(i.encrypted_secret, o.base64url("encrypted_secret", structure_bytes_max));
  CUSTOS_TRY(i.encrypted_certificate,
             o.base64url("encrypted_certificate", 8 * certificate_bytes_max));
  return i;
}

std::string encode_attestation_granted(const attestation_granted& g) {
  std::string out;
  out.reserve(g.token.size() + g.reporting_token.size() + granted_bytes_usual);
  json::writer w(out);
  w.begin_object();
  if (!g.token.empty()) {
    w.name("token").string(g.token).name("expires").number(g.expires);
    w.name("image").begin_object();
    w.name("name").string(g.image).name("version").string(g.image_version);
    w.end_object();
  }
  if (!g.reporting_token.empty())
    w.name("reporting_token").string(g.reporting_token);
  if (g.ima_entries != 0)
    w.name("ima_entries").number(static_cast<std::int64_t>(g.ima_entries));
  if (!g.ima_receipt.empty())
    w.name("ima_receipt").string(g.ima_receipt);
  if (g.next_boot)
    write(w.name("next_boot"), *g.next_boot);
  if (g.knows_unmarked_initrd)
    w.name("knows_unmarked_initrd").boolean(true);
  if (!g.software_receipt.empty())
    w.name("software_receipt").string(g.software_receipt);
  w.end_object();
  if (g.software)
    out.insert(out.size() - 1, R"(,"software":)" + bj::serialize(protocol::encode(*g.software)));
  return out;
}

result<attestation_granted> decode_attestation_granted(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, granted_body_bytes_max));
  attestation_granted g;
  CUSTOS_TRY(const auto entries, or_default(o.optional_integer("ima_entries", 0, ima_entries_max)));
  g.ima_entries = static_cast<std::uint64_t>(entries);
  CUSTOS_TRY(g.ima_receipt, or_default(o.optional_string("ima_receipt", ima_receipt_bytes_max)));
  CUSTOS_TRY(g.software_receipt,
             or_default(o.optional_string("software_receipt", software_receipt_bytes_max)));
  CUSTOS_TRY(const auto software, o.optional_child("software"));
  if (software)
    g.software = protocol::decode<software_standing>(
        json::parsed_object(software->text()).value_or(bj::object()));
  if (!o.has("token") && !(g.ima_receipt.empty() && g.software_receipt.empty()))
    return g; // a part of the IMA log was judged
  CUSTOS_TRY(g.token, o.string("token", text_bytes_max));
  if (!is_compact(g.token))
    return field_error(errc::invalid_argument, "/token", "expected a JWS in compact form");
  CUSTOS_TRY(g.expires, o.integer("expires", 0, INT64_MAX));
  CUSTOS_TRY(auto image, o.child("image"));
  CUSTOS_TRY(g.image, image.string("name", text_bytes_max));
  CUSTOS_TRY(g.image_version, image.string("version", text_bytes_max));
  CUSTOS_TRY(g.knows_unmarked_initrd, or_default(o.optional_boolean("knows_unmarked_initrd")));
  CUSTOS_TRY(g.reporting_token, or_default(o.optional_string("reporting_token", text_bytes_max)));
  if (o.has("reporting_token") && !is_compact(g.reporting_token))
    return field_error(errc::invalid_argument, "/reporting_token",
                       "expected a JWS in compact form");
  CUSTOS_TRY(auto next, o.optional_child("next_boot"));
  if (next) {
    CUSTOS_TRY(g.next_boot, read_next_boot_answer(*std::move(next)));
  }
  return g;
}

std::string encode_generated(const key_released& r) {
  return bj::serialize(bj::object{{"ciphertext", b64(r.ciphertext)}, {"jwe", r.jwe}});
}
std::string encode_decrypted(const key_released& r) {
  bj::object out{{"jwe", r.jwe}};
  if (r.days_without_node != 0)
    out["days_without_node"] = r.days_without_node;
  return bj::serialize(out);
}

result<key_released> decode_released(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, small_body_bytes_max));
  key_released r;
  CUSTOS_TRY(r.ciphertext,
             or_default(o.optional_base64url("ciphertext", kek_ciphertext_bytes_max)));
  CUSTOS_TRY(r.jwe, o.string("jwe", text_bytes_max));
  CUSTOS_TRY(r.days_without_node, read_days_without_node(o));
  return r;
}

std::string encode_providers(const std::vector<provider_status>& list) {
  bj::array out;
  for (const auto& p : list) {
    bj::object one{{"name", p.name},
                   {"health", p.health},
                   {"detail", p.detail},
                   {"primary_key", p.primary_key}};
    if (p.assigns_owners)
      one["assigns_owners"] = true;
    out.push_back(std::move(one));
  }
  return bj::serialize(bj::object{{"providers", std::move(out)}});
}

} // namespace custos::gateway
