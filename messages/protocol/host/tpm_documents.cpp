#include "messages/protocol/host/tpm_documents.hpp"

#include "adapters/eventlog/cut_log.hpp"
#include "adapters/jose/jose.hpp"
#include "adapters/json/json.hpp"
#include "adapters/tpm/ek_certificate.hpp"
#include "adapters/tpm/structures.hpp"
#include "messages/protocol/host/log_limits.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <map>

namespace custos::host {

namespace bj = boost::json;

namespace {

/// Largest structures of a duplicate: a TPM takes no larger ones (MAX_SYM_DATA, RSA-4096).
constexpr std::size_t structure_bytes_max = 4096;
constexpr std::size_t unseal_body_bytes_max = 64U << 10U;

/// ti.hosts.hardware.tpm:HashAlgorithm, by TPM_ALG_ID.
constexpr std::array<std::pair<std::uint16_t, std::string_view>, 4> bank_names{
    {{0x000B, "SHA256"}, {0x000C, "SHA384"}, {0x000D, "SHA512"}, {0x0012, "SM3_256"}}};

using pcr_values = std::map<std::uint32_t, bytes>;

bj::array banks_document(const std::map<std::uint16_t, pcr_values>& banks) {
  bj::array out;
  for (const auto& [alg, name] : bank_names) {
    const auto found = banks.find(alg);
    if (found == banks.end())
      continue;
    bj::object pcrs;
    for (const auto& [pcr, value] : found->second)
      pcrs[std::to_string(pcr)] = crypto::base64(value);
    out.push_back(bj::object{{"algorithm", name}, {"pcrs", std::move(pcrs)}});
  }
  return out;
}

result<bj::array> replayed_banks(const eventlog::parsed_log& log) {
  auto algorithms = log.known_banks();
  std::erase(algorithms, crypto::hash_alg::sha1);
  CUSTOS_TRY(const auto replayed, eventlog::replay(log, algorithms));
  std::map<std::uint16_t, pcr_values> banks;
  for (const auto& bank : replayed.banks)
    for (std::uint32_t pcr = 0; pcr < eventlog::pcrs_max; ++pcr)
      if (((bank.touched & ~bank.broken) >> pcr & 1U) != 0)
        banks[static_cast<std::uint16_t>(bank.alg)][pcr] = to_bytes(bank.value(pcr));
  return banks_document(banks);
}

result<bytes> octets_of(json::object& o, std::string_view name) {
  CUSTOS_TRY(const auto text, o.string(name, structure_bytes_max * 4 / 3 + 4));
  auto octets = crypto::from_base64(text);
  if (!octets || octets->empty())
    return field_error(errc::invalid_argument, o.path() + "/" + std::string(name),
                       "expected octets as base64 with padding");
  return octets;
}

result<unseal_duplicate> read_members(json::object& spec) {
  unseal_duplicate out;
  CUSTOS_TRY(out.public_area, octets_of(spec, "public_area"));
  CUSTOS_TRY(out.private_area, octets_of(spec, "private_area"));
  CUSTOS_TRY(out.seed, octets_of(spec, "seed"));
  CUSTOS_TRY(auto policy, spec.optional_child("policy_pcr"));
  if (!policy)
    return out;
  CUSTOS_TRY(out.pcrs, octets_of(*policy, "pcrs"));
  if (policy->has("pcr_digest")) {
    CUSTOS_TRY(out.pcr_digest, octets_of(*policy, "pcr_digest"));
  }
  CUSTOS_CHECK(policy->finish());
  return out;
}

} // namespace

bj::object tpm_document(const tpm_facts& facts) {
  std::map<std::uint16_t, pcr_values> banks;
  for (const auto& v : facts.pcrs)
    banks[v.bank][v.pcr] = v.value;
  bj::object out{{"major_version", facts.major_version},
                 {"minor_version", facts.minor_version},
                 {"active", facts.active},
                 {"banks", banks_document(banks)}};
  for (const auto& [name, text] :
       {std::pair{"manufacturer", &facts.manufacturer}, std::pair{"model", &facts.model},
        std::pair{"firmware_version", &facts.firmware_version}})
    if (!text->empty())
      out[name] = *text;
  out["custos_endorsement_keys"] = bj::value_from(facts.endorsement_keys);
  return out;
}

result<bj::object> event_log_document(byte_view log) {
  bj::object out{{"type", "EFI_TCG2_EVENT_LOG_FORMAT_TCG_2"},
                 {"data", crypto::base64(log)},
                 {"truncated", false},
                 {"banks", bj::array()}};
  eventlog::limits limits;
  limits.log_bytes_max = event_log_bytes_max;
  const auto parsed = eventlog::parse_prefix(log, limits);
  if (!parsed) {
    out["custos_details"] = parsed.failure().message;
    return out;
  }
  if (!parsed->whole_events.crypto_agile)
    return make_error(errc::unsupported,
                      "the firmware keeps a log of the old form, with SHA-1 alone");
  out["truncated"] = parsed->cut;
  auto banks = replayed_banks(parsed->whole_events);
  if (banks)
    out["banks"] = *std::move(banks);
  else
    out["custos_details"] = banks.failure().message;
  return out;
}

std::string_view endorsement_key_type(std::string_view id) {
  return id == "rsa-2048" ? "RSA_2048" : id == "ecc-p256" ? "ECC_NIST_P_256" : "";
}

bj::object endorsement_key_document(std::string_view id, const endorsement_key_facts& facts) {
  bj::object out{{"type", endorsement_key_type(id)},
                 {"public_area", crypto::base64(facts.public_area)},
                 {"name", crypto::base64(facts.name)},
                 {"qualified_name", crypto::base64(facts.qualified_name)}};
  const byte_view sized = facts.public_area; // two octets of size, then the TPMT_PUBLIC
  if (const auto area = tpm::parse_public(sized.subspan(std::min<std::size_t>(sized.size(), 2))))
    out["public_key"] = area->key.public_pem();
  if (const auto certificate = crypto::certificate_from_nv(facts.certificate)) {
    out["certificate"] = certificate->pem();
    if (const auto uri = tpm::issuer_uri_of(*certificate); !uri.empty())
      out["manufacturer_certificate_uri"] = uri;
  }
  bj::array chain;
  for (const auto& der : facts.intermediates)
    if (const auto one = crypto::certificate_from_der(der))
      chain.emplace_back(one->pem());
  if (!chain.empty())
    out["manufacturer_certificates"] = bj::object{{"cert_chain", std::move(chain)}};
  return out;
}

result<unseal_duplicate> read_unseal_spec(std::string_view body) {
  CUSTOS_TRY(auto spec, json::parse_object(body, unseal_body_bytes_max));
  CUSTOS_TRY(auto out, read_members(spec));
  CUSTOS_CHECK(spec.finish());
  return out;
}

result<unseal_request> read_unseal_request(std::string_view body, std::string key) {
  CUSTOS_TRY(auto spec, json::parse_object(body, unseal_body_bytes_max));
  unseal_request out;
  CUSTOS_TRY(out.what, read_members(spec));
  out.what.key = std::move(key);
  CUSTOS_TRY(const auto recipient, spec.child("custos_recipient"));
  CUSTOS_CHECK(spec.finish());
  auto read = jose::key_of_jwk(recipient.text());
  if (!read || read->type() != crypto::key_type::p256)
    return field_error(errc::invalid_argument, "/custos_recipient",
                       "expected the public JWK of a P-256 key");
  out.recipient = *std::move(read);
  return out;
}

std::string unseal_request_document(const unseal_duplicate& what, const crypto::key& recipient) {
  bj::object out{{"public_area", crypto::base64(what.public_area)},
                 {"private_area", crypto::base64(what.private_area)},
                 {"seed", crypto::base64(what.seed)},
                 {"custos_recipient", jose::jwk_of(recipient, {}, "enc")}};
  if (!what.pcrs.empty()) {
    bj::object policy{{"pcrs", crypto::base64(what.pcrs)}};
    if (!what.pcr_digest.empty())
      policy["pcr_digest"] = crypto::base64(what.pcr_digest);
    out["policy_pcr"] = std::move(policy);
  }
  return bj::serialize(out);
}

} // namespace custos::host
