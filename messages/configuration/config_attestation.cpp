// Documents of the Attestation Service: its settings, the TPMs and hosts it knows, its keys.

#include "adapters/crypto/spki.hpp"
#include "adapters/jose/jose.hpp"
#include "messages/configuration/config_boot_rule.hpp"
#include "messages/configuration/config_settings.hpp"
#include "messages/configuration/tolerant_codec.hpp"
#include "messages/host_identity.hpp"
#include "messages/tpm_ca_limits.hpp"

namespace custos::cluster::codec {

namespace {

constexpr std::size_t tpm_text_bytes_max = 64; // of a TPM's manufacturer, model, firmware
constexpr std::size_t serial_hex_max = 64;
constexpr std::size_t ak_name_bytes_max = 66; // nameAlg and a SHA-512 digest
constexpr std::size_t boot_id_digits = 16;
constexpr std::int64_t boots_revision_max = std::int64_t{1} << 53; // what JSON numbers hold exactly
constexpr std::size_t change_bytes_max = 512;
constexpr std::size_t question_bytes_max = 4096;
constexpr std::size_t change_facts_bytes_max = 32768;
constexpr std::size_t remark_bytes_max = 512;        // of a reason, or of the name of a person
constexpr std::int64_t latest_time_s = 253402300799; // 9999-12-31

constexpr words<ek_profile, 2> profiles{
    {{"tcg", ek_profile::tcg}, {"relaxed", ek_profile::relaxed}}};

constexpr newer<texts<digest>> further_keys{{tpm_keys_max, {}, "each key once"}};

struct ca_certificate : certificate_pem {
  static result<bytes> parse(const std::string& pem) {
    CUSTOS_TRY(const auto certificate, read_certificate(pem));
    if (!certificate.is_ca())
      return bad("", "a CA certificate (basicConstraints CA:TRUE)");
    return certificate.der();
  }
};

struct revocation_list {
  static constexpr std::size_t bytes_max = 1U << 20U;
  static result<bytes> parse(const std::string& pem) {
    const auto crl = crypto::crl_from_pem(as_bytes(pem));
    if (!crl)
      return bad("", "one PEM X509 CRL: " + crl.failure().message);
    return crl->der();
  }
  static std::string print(const bytes& der) {
    const auto crl = crypto::crl_from_der(der);
    return crl ? crl->pem() : std::string();
  }
};

/// A key can be listed in three ways, and is written back in the way it was listed.
struct listed_key {
  static result<void> read(json::object& o, endorsement_key& out) {
    CUSTOS_TRY(const auto public_key, o.optional_string("public_key", pem_bytes_max));
    CUSTOS_TRY(const auto certificate, o.optional_string("certificate", pem_bytes_max));
    const bool hash = o.has("spki_sha256");
    if ((public_key ? 1 : 0) + (certificate ? 1 : 0) + (hash ? 1 : 0) != 1)
      return bad("", "exactly one of public_key, certificate and spki_sha256");
    if (public_key)
      return read_key(*public_key, out);
    if (certificate)
      return read_certified(*certificate, out);
    reader v(o);
    v.required("spki_sha256", out.spki_sha256, digest{});
    return std::move(v).outcome();
  }
  static void name_members(name_finder& v, const endorsement_key& x) {
    v("certificate", x.certificate, certificate_pem{});
    v("public_key", x.public_key, public_key_pem{});
    v("spki_sha256", x.spki_sha256, digest{});
  }
  static void write(bj::object& out, const endorsement_key& x) {
    if (x.certificate)
      out["certificate"] = crypto::pem_of("CERTIFICATE", *x.certificate);
    else if (x.public_key)
      out["public_key"] = crypto::pem_of("PUBLIC KEY", *x.public_key);
    else
      out["spki_sha256"] = crypto::hex(x.spki_sha256);
  }

private:
  static result<void> read_key(const std::string& pem, endorsement_key& out) {
    const auto key = crypto::public_key_from_pem(as_bytes(pem));
    if (!key)
      return bad("/public_key", "a PEM public key, RSA or ECC: " + key.failure().message);
    out.public_key = key->spki_der();
    out.spki_sha256 = to_bytes(crypto::sha256(*out.public_key));
    return {};
  }
  static result<void> read_certified(const std::string& pem, endorsement_key& out) {
    auto certificate = read_certificate(pem);
    if (!certificate)
      return field_error(errc::invalid_argument, "/certificate", certificate.failure().message);
    const auto key = certificate->public_key();
    if (key.type() == crypto::key_type::other)
      return bad("/certificate", "a certificate of an RSA, P-256 or P-384 key");
    out.certificate = certificate->der();
    const auto plain = crypto::plain_spki_of(*out.certificate);
    out.spki_sha256 = to_bytes(crypto::sha256(plain ? *plain : key.spki_der()));
    return {};
  }
};

bool is_serial(std::string_view given) {
  return given.find_first_not_of("0123456789abcdef") == std::string_view::npos &&
         (given.size() <= 1 || given.front() != '0');
}

bool is_boot_id(std::string_view given) {
  return given.size() == boot_id_digits &&
         given.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

bool signs_with(const token_key& x) {
  const auto key = crypto::public_key_from_spki(x.public_key);
  return key && jose::fits(x.algorithm, key->type());
}

} // namespace

void members(auto& v, like<tpm_ca> auto& x) {
  v.required("certificates", x.certificates,
             texts<ca_certificate>{tpm_ca_certificates_max, "at least one PEM certificate",
                                   "each certificate once"});
  v("profile", x.profile, profiles);
  v("crls", x.crls, texts<revocation_list>{32});
}

void members(auto& v, like<endorsement_key> auto& x) {
  v.own(x, listed_key{});
}

void members(auto& v, like<denial> auto& x) {
  v("manufacturer", x.manufacturer, text{tpm_text_bytes_max});
  v("model", x.model, text{tpm_text_bytes_max});
  v("firmware", x.firmware, text{tpm_text_bytes_max});
  v("serial", x.serial,
    text{serial_hex_max, is_serial, "lower-case hex digits without leading zeros"});
  v("ek_spki_sha256", x.ek_spki_sha256, digest{});
  v("ak_name", x.ak_name, hex{ak_name_bytes_max});
  v("reason", x.reason, text{reason_bytes_max});
  v("other_keys", x.other_keys, further_keys);
  v.check(!x.manufacturer.empty() || !x.model.empty() || !x.firmware.empty() || !x.serial.empty() ||
              !x.ek_spki_sha256.empty() || !x.ak_name.empty(),
          "",
          "at least one of manufacturer, model, firmware, serial, ek_spki_sha256 and ak_name: a "
          "denial of nothing in particular would deny everybody");
}

void members(auto& v, like<accepted_pcr> auto& x) {
  v.required("pcr", x.pcr, range{0, 23});
  v.required("value", x.value, hex{64});
}

void members(auto& v, like<accepted_boot> auto& x) {
  v.required("id", x.id, text{boot_id_digits, is_boot_id, "16 lower-case hex digits"});
  v.required("image", x.image,
             text{object_name_bytes_max, is_object_name, "the name of a base image"});
  v("rule", x.rule, boot_rule_part{});
  v.required("pcrs", x.pcrs, parts<>{24, x.rule ? "" : "at least one PCR"});
  v.distinct("pcrs", x.pcrs, &accepted_pcr::pcr, "/pcr", "each PCR once");
  v("by", x.by, text{object_name_bytes_max});
  v.required("since", x.since, range{0, latest_time_s});
  v("change", x.change, text{change_bytes_max});
  v("unmarked_initrds", x.unmarked_initrds, initrd_digests);
  v("announced", x.announced, newer{flag{}});
  v("settings", x.settings, newer{hex{64}});
}

/// The description of a waiting boot is asked about, so it has more room than that of an approval.
void members(auto& v, like<waiting_boot> auto& x) {
  v.required("boot", x.boot, part<>{});
  v.required("change", x.change, text{question_bytes_max});
  v("running", x.running, text{object_name_bytes_max});
  v.required("reset_count", x.reset_count, range{0, UINT32_MAX});
  v("facts", x.facts, newer{text{change_facts_bytes_max}});
}

void members(auto& v, like<rejected_boot> auto& x) {
  v.required("id", x.id, text{object_name_bytes_max, is_object_name, "the id of a boot"});
  v("by", x.by, text{remark_bytes_max});
  v.required("since", x.since, range{0, latest_time_s});
  v("reason", x.reason, text{remark_bytes_max});
  v("marks", x.marks,
    texts<text>{rejection_marks_max, {}, "each mark once", {object_name_bytes_max}});
}

void members(auto& v, like<earliest_state> auto& x) {
  v.required("rollbacks", x.rollbacks, range{0, UINT32_MAX});
  v.required("ak_name", x.ak_name, hex{ak_name_bytes_max});
  v.required("reset_count", x.reset_count, range{0, UINT32_MAX});
  v.required("restart_count", x.restart_count, range{0, UINT32_MAX});
  v.required("clock", x.clock, range{0, INT64_MAX});
}

void members(auto& v, like<host_binding> auto& x) {
  v.required("ek_spki_sha256", x.ek_spki_sha256, digest{});
  v.always("quarantined", x.quarantined, flag{});
  v("ak_name", x.ak_name, hex{ak_name_bytes_max});
  v("other_keys", x.other_keys, further_keys);
  v("former_names", x.former_names,
    newer{texts<text>{former_names_max,
                      {},
                      "each name once",
                      {object_name_bytes_max, is_host_name, "a host id"}}});
  v("removed", x.removed, newer{flag{}});
}

void members(auto& v, like<host_quarantine> auto& x) {
  v.always("keys", x.keys, texts<digest>{quarantined_keys_max, {}, "each key once"});
  v("removed", x.removed, flag{});
  v("until_admission", x.until_admission, flag{});
  v("reason", x.reason, newer{text{remark_bytes_max}});
  v("by", x.by, newer{text{remark_bytes_max}});
  v("since", x.since, newer{range{0, latest_time_s}});
}

void members(auto& v, like<host_boots> auto& x) {
  v.required("ek_spki_sha256", x.ek_spki_sha256, digest{});
  v.required("boots", x.boots, parts<>{accepted_boots_max});
  v.required("revision", x.revision, range{1, boots_revision_max});
  v("waiting", x.waiting, newer{part<>{}});
  v("rejected", x.rejected, newer{parts<>{rejected_boots_max}});
  v("earliest", x.earliest, newer{part<>{}});
}

void members(auto& v, like<token_key> auto& x) {
  v.required("algorithm", x.algorithm, text{16});
  v.required("public_key", x.public_key, public_key_pem{});
  v.check(signs_with(x), "/algorithm",
          R"("ES256", "ES384", "PS256" or "RS256", fitting public_key)");
  v.required("sealed_private_key", x.sealed_private_key, sealed{});
  v.required("signs_from", x.signs_from, range{0, latest_time_s});
  v.required("signs_until", x.signs_until, range{0, latest_time_s});
  v.required("expires", x.expires, range{0, latest_time_s});
  v.check(x.signs_until >= x.signs_from, "/signs_until", "a time not before signs_from");
  v.check(x.expires >= x.signs_until, "/expires", "a time not before signs_until");
}

template struct kind<attestation_settings>;
template struct kind<tpm_ca>;
template struct kind<endorsement_key>;
template struct kind<denial>;
template struct kind<host_binding>;
template struct kind<host_boots>;
template struct kind<host_quarantine>;
template struct kind<token_key>;

template struct tolerant<attestation_settings>;
template struct tolerant<tpm_ca>;
template struct tolerant<endorsement_key>;
template struct tolerant<denial>;
template struct tolerant<host_binding>;
template struct tolerant<host_boots>;
template struct tolerant<host_quarantine>;
template struct tolerant<token_key>;

} // namespace custos::cluster::codec
