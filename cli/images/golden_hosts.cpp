#include "cli/images/golden_hosts.hpp"

#include "adapters/eventlog/os_log.hpp"
#include "cli/inputs.hpp"
#include "messages/protocol/gateway/wire.hpp"

#include <filesystem>

namespace custos::cli {

namespace {

constexpr std::size_t evidence_file_bytes_max = std::size_t{16} << 20;
constexpr std::size_t sysfs_value_bytes_max = 4096;
constexpr const char* own_event_log = "/sys/kernel/security/tpm0/binary_bios_measurements";
constexpr const char* own_os_log = "/run/log/systemd/tpm2-measure.log";
/// Since Linux 5.12, a file a PCR: its value in hex.
constexpr const char* own_pcrs = "/sys/class/tpm/tpm0/pcr-";

/// The event log and the values of evidence as a host sends it; the values are those that its quote
/// is over.
result<golden_host> read_evidence(const std::string& file) {
  CUSTOS_TRY(const auto text, read_text(file, evidence_file_bytes_max));
  auto e = gateway::decode_evidence(text);
  if (!e)
    return in_file(file, std::move(e).failure());
  const auto quote = tpm::parse_quote(e->quote);
  if (!quote)
    return in_file(file, quote.failure());
  const auto signature = tpm::parse_signature(e->signature);
  if (!signature)
    return in_file(file, signature.failure());
  const auto digest = tpm::pcr_composite_digest(signature->hash, quote->selection, e->pcrs);
  if (!digest || !crypto::equal(*digest, quote->pcr_digest))
    return field_error(errc::malformed, file, "its PCR values are not those of its quote");
  golden_host out{file, std::move(e->event_log), std::move(e->os_log), {}};
  for (const auto& s : quote->selection)
    for (auto& v : e->pcrs)
      if (v.bank == static_cast<std::uint16_t>(s.bank) && (s.mask >> v.pcr & 1U) != 0)
        out.values.push_back(std::move(v));
  return out;
}

/// What is not there is none.
result<bytes> read_if_there(const std::string& file, std::size_t bytes_max) {
  std::error_code ignored;
  if (!std::filesystem::exists(file, ignored))
    return bytes();
  return read_octets(file, bytes_max);
}

result<std::vector<pcr_value>> read_own_values() {
  std::vector<pcr_value> out;
  for (const auto alg : {crypto::hash_alg::sha1, crypto::hash_alg::sha256, crypto::hash_alg::sha384,
                         crypto::hash_alg::sha512})
    for (std::uint32_t pcr = 0; pcr < eventlog::pcrs_max; ++pcr) {
      const auto file = own_pcrs + std::string(crypto::to_string(alg)) + "/" + std::to_string(pcr);
      CUSTOS_TRY(const auto text, read_if_there(file, sysfs_value_bytes_max));
      auto hex = as_text(text);
      hex = hex.substr(0, hex.find_last_not_of(" \n") + 1);
      if (hex.empty())
        continue;
      auto value = crypto::from_hex(hex);
      if (!value || value->size() != crypto::digest_size(alg))
        return field_error(errc::malformed, file, "expected the value of a PCR");
      out.push_back({static_cast<std::uint16_t>(alg), pcr, *std::move(value)});
    }
  return out;
}

result<golden_host> read_this_machine() {
  golden_host out;
  out.source = own_event_log;
  CUSTOS_TRY(out.event_log, read_if_there(own_event_log, log_bytes_max));
  CUSTOS_TRY(out.os_log, read_if_there(own_os_log, eventlog::os_log_bytes_max));
  CUSTOS_TRY(out.values, read_own_values());
  if (out.event_log.empty() && out.values.empty())
    return field_error(errc::not_found, own_event_log,
                       "this machine shows neither a boot log nor PCRs: run it as root on a golden "
                       "host with a TPM, or give --event-log");
  return out;
}

result<void> check_count(const char* flag, std::size_t files, std::size_t hosts) {
  if (files == 0 || files == hosts)
    return {};
  return field_error(errc::invalid_argument, flag,
                     "expected one file for each --event-log, in the same order");
}

} // namespace

result<std::vector<golden_host>> read_golden_hosts(const golden_files& files) {
  std::vector<golden_host> out;
  CUSTOS_CHECK(check_count("--pcr-values", files.pcr_values.size(), files.event_logs.size()));
  CUSTOS_CHECK(check_count("--os-log", files.os_logs.size(), files.event_logs.size()));
  if (files.event_logs.empty() && files.evidence.empty()) {
    CUSTOS_TRY(auto own, read_this_machine());
    out.push_back(std::move(own));
  }
  for (std::size_t i = 0; i < files.event_logs.size(); ++i) {
    golden_host one;
    one.source = files.event_logs[i];
    CUSTOS_TRY(one.event_log, read_octets(one.source, log_bytes_max));
    if (!files.os_logs.empty()) {
      CUSTOS_TRY(one.os_log, read_octets(files.os_logs[i], eventlog::os_log_bytes_max));
    }
    if (!files.pcr_values.empty()) {
      CUSTOS_TRY(one.values, read_pcr_values(files.pcr_values[i]));
    }
    out.push_back(std::move(one));
  }
  for (const auto& file : files.evidence) {
    CUSTOS_TRY(auto one, read_evidence(file));
    out.push_back(std::move(one));
  }
  return out;
}

} // namespace custos::cli
