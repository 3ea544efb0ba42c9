#include "actors/attestation/hosts/host_records.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/json/json.hpp"
#include "messages/protocol/attestation/or_default.hpp"
#include "messages/protocol/checked_document.hpp"
#include "messages/protocol/host_documents.hpp"

#include <boost/json.hpp>
#include <limits>

namespace custos::attestation {

namespace bj = boost::json;

namespace {

constexpr std::int64_t number_max = std::numeric_limits<std::int64_t>::max();
constexpr std::size_t record_bytes_max = 64U << 10U;
constexpr protocol::document_limits verdict_limits{.text_bytes_max = 4096, .elements_max = 64};
constexpr std::size_t name_bytes_max = 66;
constexpr std::size_t pcr_values_max = 16 * 24;

/// A number that may be missing.
result<std::int64_t> number(json::object& o, std::string_view name) {
  return or_default(o.optional_integer(name, 0, number_max));
}

result<std::optional<std::uint32_t>> small(json::object& o, std::string_view name) {
  CUSTOS_TRY(const auto n, o.optional_integer(name, 0, 0xFFFFFFFFLL));
  return n ? std::optional(static_cast<std::uint32_t>(*n)) : std::nullopt;
}

result<bytes> octets(json::object& o, std::string_view name, std::size_t bytes_max) {
  if (!o.has(name))
    return bytes();
  return o.hex(name, bytes_max);
}

bj::object stored_verdict(const host_verdict& verdict) {
  auto out = protocol::encode(verdict);
  if (!verdict.basis.empty()) {
    out["basis"] = crypto::hex(verdict.basis);
    out["expires"] = verdict.expires;
  }
  if (verdict.boot)
    out["boot_id"] = verdict.boot->id;
  if (!verdict.tpm.empty())
    out["tpm"] = crypto::hex(verdict.tpm);
  return out;
}

result<host_verdict> read_stored_verdict(json::object& record, std::string_view name) {
  CUSTOS_TRY(auto o, record.optional_child(name));
  if (!o)
    return host_verdict();
  CUSTOS_TRY(auto basis, octets(*o, "basis", record_bytes_max));
  CUSTOS_TRY(const auto expires, number(*o, "expires"));
  CUSTOS_TRY(auto boot_id, o->optional_string("boot_id", name_bytes_max));
  CUSTOS_TRY(auto tpm, octets(*o, "tpm", sizeof(crypto::sha256_digest)));
  CUSTOS_TRY(const auto checked, protocol::checked<host_verdict>(*std::move(o), verdict_limits));
  auto out = protocol::decode<host_verdict>(checked);
  out.basis = std::move(basis);
  out.expires = expires;
  out.tpm = std::move(tpm);
  if (boot_id)
    out.boot = std::make_shared<const boot_facts>(boot_facts{*std::move(boot_id)});
  return out;
}

result<host_record> read_record(std::string_view host, std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document, record_bytes_max));
  host_record r;
  r.host = std::string(host);
  CUSTOS_TRY(r.ak_name, octets(o, "ak_name", name_bytes_max));
  CUSTOS_TRY(const auto clock, number(o, "clock"));
  r.clock = static_cast<std::uint64_t>(clock);
  CUSTOS_TRY(r.reset_count, or_default(small(o, "reset_count")));
  CUSTOS_TRY(r.restart_count, or_default(small(o, "restart_count")));
  CUSTOS_TRY(r.rollbacks, or_default(small(o, "rollbacks")));
  CUSTOS_TRY(r.first_seen_in_boot, number(o, "first_seen_in_boot"));
  CUSTOS_TRY(r.last_attested, number(o, "last_attested"));
  CUSTOS_TRY(r.failed_since, number(o, "failed_since"));
  CUSTOS_TRY(r.boot_accepted_since, number(o, "boot_accepted_since"));
  CUSTOS_TRY(r.boots_left, number(o, "boots_left"));
  CUSTOS_TRY(r.has_missed_boot, or_default(o.optional_boolean("has_missed_boot")));
  CUSTOS_TRY(r.evidence_sha256, octets(o, "evidence_sha256", 32));
  CUSTOS_TRY(r.software_at, number(o, "software_at"));
  CUSTOS_TRY(r.is_software_current, or_default(o.optional_boolean("is_software_current")));
  CUSTOS_TRY(r.last, read_stored_verdict(o, "last"));
  CUSTOS_TRY(auto earlier, read_stored_verdict(o, "earlier_acceptance"));
  if (earlier.accepted)
    r.earlier_acceptance = std::make_shared<const host_verdict>(std::move(earlier));
  return r;
}

result<kept_evidence> read_kept(std::string_view host, std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document, kept_evidence_bytes_max));
  kept_evidence e;
  e.host = std::string(host);
  CUSTOS_TRY(e.at, number(o, "at"));
  CUSTOS_TRY(e.ak_certificate, o.base64url("ak_certificate", kept_evidence_bytes_max));
  CUSTOS_TRY(e.event_log, o.base64url("event_log", kept_evidence_bytes_max));
  CUSTOS_TRY(e.ima_log, or_default(o.optional_base64url("ima_log", kept_evidence_bytes_max)));
  CUSTOS_TRY(e.os_log, or_default(o.optional_base64url("os_log", kept_evidence_bytes_max)));
  CUSTOS_TRY(e.reset_count, or_default(small(o, "reset_count")));
  CUSTOS_TRY(const auto pcrs, o.array("pcrs", pcr_values_max));
  for (const auto& item : pcrs) {
    CUSTOS_TRY(auto p, item.as_object());
    pcr_value v;
    CUSTOS_TRY(const auto bank, p.integer("bank", 0, 0xFFFF));
    v.bank = static_cast<std::uint16_t>(bank);
    CUSTOS_TRY(const auto pcr, p.integer("pcr", 0, 23));
    v.pcr = static_cast<std::uint32_t>(pcr);
    CUSTOS_TRY(v.value, p.hex("value", 64));
    e.pcrs.push_back(std::move(v));
  }
  return e;
}

template <class T>
result<T> stored(std::string_view host, result<T> r) {
  if (!r)
    return make_error(errc::corrupted, "record of host " + std::string(host) + ": " +
                                           r.failure().field + " " + r.failure().message);
  return r;
}

} // namespace

std::string encode_record(const host_record& r) {
  bj::object out{{"ak_name", crypto::hex(r.ak_name)},
                 {"clock", static_cast<std::int64_t>(r.clock & 0x7FFFFFFFFFFFFFFFULL)},
                 {"reset_count", r.reset_count},
                 {"restart_count", r.restart_count},
                 {"first_seen_in_boot", r.first_seen_in_boot},
                 {"last_attested", r.last_attested},
                 {"failed_since", r.failed_since},
                 {"last", stored_verdict(r.last)}};
  if (r.boot_accepted_since != 0)
    out["boot_accepted_since"] = r.boot_accepted_since;
  if (r.boots_left != 0)
    out["boots_left"] = r.boots_left;
  if (r.rollbacks != 0)
    out["rollbacks"] = r.rollbacks;
  if (r.has_missed_boot)
    out["has_missed_boot"] = true;
  if (r.software) {
    out["software_at"] = r.software_at;
    out["is_software_current"] = r.is_software_current;
  }
  if (r.earlier_acceptance)
    out["earlier_acceptance"] = stored_verdict(*r.earlier_acceptance);
  if (!r.evidence_sha256.empty())
    out["evidence_sha256"] = crypto::hex(r.evidence_sha256);
  return bj::serialize(out);
}

result<host_record> decode_record(std::string_view host, std::string_view document) {
  return stored(host, read_record(host, document));
}

std::string encode_kept_evidence(const kept_evidence& e) {
  bj::array pcrs;
  for (const auto& v : e.pcrs)
    pcrs.emplace_back(
        bj::object{{"bank", v.bank}, {"pcr", v.pcr}, {"value", crypto::hex(v.value)}});
  bj::object out{{"at", e.at},
                 {"ak_certificate", crypto::base64url(e.ak_certificate)},
                 {"event_log", crypto::base64url(e.event_log)},
                 {"reset_count", e.reset_count},
                 {"pcrs", std::move(pcrs)}};
  if (!e.ima_log.empty())
    out["ima_log"] = crypto::base64url(e.ima_log);
  if (!e.os_log.empty())
    out["os_log"] = crypto::base64url(e.os_log);
  return bj::serialize(out);
}

result<kept_evidence> decode_kept_evidence(std::string_view host, std::string_view document) {
  return stored(host, read_kept(host, document));
}

} // namespace custos::attestation
