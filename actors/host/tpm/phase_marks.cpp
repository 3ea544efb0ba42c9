#include "actors/host/tpm/phase_marks.hpp"

#include "adapters/tpm/host_tpm.hpp"
#include "messages/protocol/attestation/phase_words.hpp"

#include <algorithm>

namespace custos::host {

namespace {

result<void> extend_all_banks(tpm::host_tpm& device, std::string_view word) {
  CUSTOS_TRY(const auto banks, device.active_banks());
  std::vector<bytes> digests;
  digests.reserve(banks.size());
  for (const auto bank : banks)
    digests.push_back(crypto::digest(bank, {as_bytes(word)}));
  return device.extend(attestation::phase_pcr, banks, digests);
}

} // namespace

result<void> extend_phase(const std::string& tcti, std::string_view word) {
  CUSTOS_TRY(const auto device, tpm::host_tpm::open(tcti));
  return extend_all_banks(*device, word);
}

result<void> close_unmarked_phase(const std::string& tcti) {
  CUSTOS_TRY(const auto device, tpm::host_tpm::open(tcti));
  CUSTOS_TRY(const auto facts, device->facts());
  const bool is_untouched = std::ranges::any_of(facts.pcrs, [](const pcr_value& one) {
    return one.pcr == attestation::phase_pcr && one.value == bytes(one.value.size());
  });
  return is_untouched ? extend_all_banks(*device, attestation::unmarked_system_word)
                      : result<void>();
}

} // namespace custos::host
