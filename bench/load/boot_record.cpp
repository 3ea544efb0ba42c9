#include "bench/load/boot_record.hpp"

#include "adapters/eventlog/eventlog.hpp"
#include "adapters/ima/ima.hpp"
#include "bench/load/tpm_octets.hpp"

namespace custos::load {

namespace {

std::string json_of(const std::vector<pcr_value>& values) {
  std::string out = R"("pcrs":[)";
  for (const auto& v : values) {
    out.append(&v == &values.front() ? "" : ",").append(R"({"bank":")");
    out.append(crypto::to_string(static_cast<crypto::hash_alg>(v.bank)));
    out.append(R"(","pcr":)").append(std::to_string(v.pcr)).append(R"(,"value":")");
    crypto::append_hex(out, v.value);
    out.append("\"}");
  }
  return out.append("]");
}

} // namespace

std::string boot_record::software_members(const std::string& receipt) const {
  if (ima_log_.empty())
    return {};
  return R"("software_receipt":")" + receipt +
         (receipt.empty() ? R"(","ima_log":")" + ima_log_ + R"(",)"
                          : R"(","ima_first":)" + std::to_string(ima_entries_) + ",");
}

result<boot_record> boot_record::of(bytes event_log, byte_view ima_log) {
  boot_record out;
  CUSTOS_TRY(const auto measured, ima::parse(ima_log));
  out.ima_log_ = crypto::base64url(ima_log);
  out.ima_entries_ = measured.entries.size();
  const auto quoted = quoted_pcrs | (ima_log.empty() ? 0 : 1U << ima::measured_pcr);
  out.event_log_ = std::move(event_log);
  CUSTOS_TRY(const auto parsed, eventlog::parse(out.event_log_));
  CUSTOS_TRY(const auto replayed, eventlog::replay(parsed, parsed.known_banks()));
  tpm_octets selection;
  selection.number(static_cast<std::uint32_t>(replayed.banks.size()));
  bytes all;
  for (const auto& bank : replayed.banks) {
    std::vector<ima::aggregate> pcr_10{{.alg = bank.alg}};
    CUSTOS_CHECK(ima::replay(measured, pcr_10));
    selection.number(static_cast<std::uint16_t>(bank.alg)).number(std::uint8_t{3});
    for (unsigned octet = 0; octet < 3; ++octet)
      selection.number(static_cast<std::uint8_t>(quoted >> (8 * octet)));
    for (std::uint32_t pcr = 0; pcr < eventlog::pcrs_max; ++pcr)
      if ((quoted >> pcr & 1U) != 0) {
        const auto value = pcr == ima::measured_pcr ? pcr_10.front().view() : bank.value(pcr);
        out.values_.push_back({static_cast<std::uint16_t>(bank.alg), pcr, to_bytes(value)});
        all.insert(all.end(), value.begin(), value.end());
      }
  }
  out.selection_ = selection.take();
  out.digest_ = crypto::digest(crypto::hash_alg::sha256, {all});
  const auto pcrs = json_of(out.values_);
  out.json_ = pcrs + R"(,"event_log":")" + crypto::base64url(out.event_log_) + '"';
  out.json_by_digest_ =
      pcrs + R"(,"event_log_sha256":")" + crypto::hex(crypto::sha256(out.event_log_)) + '"';
  return out;
}

} // namespace custos::load
