// PCRs: banks, values, quotes.

#include "adapters/tpm/host_tpm_impl.hpp"

#include <algorithm>
#include <cstring>

namespace custos::tpm {

namespace {

/// PCR 10 moves whenever a file is measured: on a busy host several attempts are nothing unusual.
constexpr int quote_attempts_max = 8;
/// Linux measures files into this one while it runs (CONFIG_IMA_MEASURE_PCR_IDX).
constexpr std::uint32_t moving_pcrs = 1U << 10U;

std::uint32_t mask_of(const TPMS_PCR_SELECTION& s) {
  std::uint32_t mask = 0;
  for (unsigned i = 0; i < s.sizeofSelect && i < 3; ++i)
    mask |= std::uint32_t{s.pcrSelect[i]} << (8U * i);
  return mask;
}

/// Appends what one TPM2_PCR_Read gave; returns how many values.
std::size_t take_values(const TPML_PCR_SELECTION& got, const TPML_DIGEST& values,
                        std::vector<pcr_value>& out) {
  std::size_t next = 0;
  for (UINT32 i = 0; i < got.count; ++i)
    for (std::uint32_t pcr = 0; pcr < pcrs_max; ++pcr)
      if (((mask_of(got.pcrSelections[i]) >> pcr) & 1U) != 0 && next < values.count) {
        const auto& d = values.digests[next++];
        out.push_back({got.pcrSelections[i].hash, pcr, bytes(d.buffer, d.buffer + d.size)});
      }
  return next;
}

/// The PCRs of `mask`; banks of which nothing is left are left out.
TPML_PCR_SELECTION only(const TPML_PCR_SELECTION& of, std::uint32_t mask) {
  TPML_PCR_SELECTION out{};
  for (UINT32 i = 0; i < of.count; ++i)
    if (const auto rest = mask_of(of.pcrSelections[i]) & mask; rest != 0)
      out.pcrSelections[out.count++] = selection_of(of.pcrSelections[i].hash, rest);
  return out;
}

/// What is still wanted when these were given. Not every TPM lists the banks that it gave nothing
/// of, so they are told by their name.
TPML_PCR_SELECTION without(const TPML_PCR_SELECTION& wanted, const TPML_PCR_SELECTION& got) {
  TPML_PCR_SELECTION out{};
  for (UINT32 i = 0; i < wanted.count; ++i) {
    const auto& entry = wanted.pcrSelections[i];
    auto rest = mask_of(entry);
    for (UINT32 k = 0; k < got.count; ++k)
      if (got.pcrSelections[k].hash == entry.hash)
        rest &= ~mask_of(got.pcrSelections[k]);
    if (rest != 0)
      out.pcrSelections[out.count++] = selection_of(entry.hash, rest);
  }
  return out;
}

} // namespace

TPMS_PCR_SELECTION selection_of(TPMI_ALG_HASH bank, std::uint32_t mask) {
  TPMS_PCR_SELECTION out{};
  out.hash = bank;
  out.sizeofSelect = pcrs_max / 8;
  for (unsigned i = 0; i < out.sizeofSelect; ++i)
    out.pcrSelect[i] = static_cast<BYTE>(mask >> (8U * i));
  return out;
}

result<bool> host_tpm::impl::read_pcrs(TPML_PCR_SELECTION wanted, std::vector<pcr_value>& out) {
  std::optional<std::uint32_t> counter;
  bool still = true;
  while (wanted.count != 0) {
    UINT32 update = 0;
    esys_ptr<TPML_PCR_SELECTION> got;
    esys_ptr<TPML_DIGEST> values;
    const auto rc = Esys_PCR_Read(esys, ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE, &wanted, &update,
                                  into(got), into(values));
    if (rc != TSS2_RC_SUCCESS)
      return tpm_error("reading PCRs", rc);
    still = still && (!counter || *counter == update);
    counter = update;
    // A TPM gives at most 8 values a call, and none when it has no more.
    if (take_values(*got, *values, out) == 0)
      break;
    wanted = without(wanted, *got);
  }
  return still;
}

result<std::vector<pcr_value>> host_tpm::impl::read_still_pcrs(const TPML_PCR_SELECTION& wanted) {
  for (int attempt = 1;; ++attempt) {
    std::vector<pcr_value> values;
    CUSTOS_TRY(const auto still, read_pcrs(wanted, values));
    if (still)
      return values;
    if (attempt == quote_attempts_max) {
      auto e = make_error(errc::tpm_failure, "the PCRs kept changing while they were read");
      e.retryable = true;
      return e;
    }
  }
}

result<TPML_PCR_SELECTION> host_tpm::impl::assigned_pcrs() {
  esys_ptr<TPMS_CAPABILITY_DATA> data;
  TPMI_YES_NO more = TPM2_NO;
  const auto rc = Esys_GetCapability(esys, ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE, TPM2_CAP_PCRS,
                                     0, 1, &more, into(data));
  if (rc != TSS2_RC_SUCCESS)
    return tpm_error("asking for the PCR banks", rc);
  TPML_PCR_SELECTION out{};
  for (UINT32 i = 0; i < data->data.assignedPCR.count; ++i)
    if (const auto& s = data->data.assignedPCR.pcrSelections[i]; mask_of(s) != 0)
      out.pcrSelections[out.count++] = s;
  return out;
}

result<std::vector<crypto::hash_alg>> host_tpm::active_banks() {
  CUSTOS_TRY(const auto assigned, impl_->assigned_pcrs());
  std::vector<crypto::hash_alg> out;
  for (UINT32 i = 0; i < assigned.count; ++i) {
    const auto bank = assigned.pcrSelections[i].hash;
    for (const auto alg : crypto::hash_algs)
      if (static_cast<TPMI_ALG_HASH>(alg) == bank)
        out.push_back(alg);
  }
  return out;
}

result<quoted> host_tpm::quote(const ak_blob& ak, const std::vector<crypto::hash_alg>& banks,
                               std::uint32_t mask, byte_view qualifying_data) {
  CUSTOS_TRY(const auto area, ak_public(ak));
  CUSTOS_TRY(const auto known, parse_public(area));
  CUSTOS_CHECK(check_attestation_key(known));
  CUSTOS_TRY(const auto assigned, impl_->assigned_pcrs());
  TPML_PCR_SELECTION wanted{};
  if (banks.empty() || banks.size() > std::size(wanted.pcrSelections))
    return make_error(errc::invalid_argument, "expected 1 to 16 PCR banks to quote");
  for (const auto alg : banks)
    wanted.pcrSelections[wanted.count++] = selection_of(static_cast<TPMI_ALG_HASH>(alg), mask);
  wanted = without(wanted, without(wanted, assigned)); // a bank may have fewer PCRs than 24
  TPM2B_DATA extra{};
  if (qualifying_data.size() > sizeof extra.buffer)
    return make_error(errc::invalid_argument, "expected less qualifying data");
  extra.size = static_cast<UINT16>(qualifying_data.size());
  std::memcpy(extra.buffer, qualifying_data.data(), qualifying_data.size());
  CUSTOS_TRY(const auto key, impl_->open_ak(ak));
  TPMT_SIG_SCHEME scheme{};
  scheme.scheme = TPM2_ALG_NULL; // the key's own
  for (int attempt = 0; attempt < quote_attempts_max; ++attempt) {
    quoted out;
    // Whether the values are those quoted shows below; what moves is read last.
    CUSTOS_CHECK(impl_->read_pcrs(only(wanted, ~moving_pcrs), out.pcrs));
    CUSTOS_CHECK(impl_->read_pcrs(only(wanted, moving_pcrs), out.pcrs));
    esys_ptr<TPM2B_ATTEST> attest_out;
    esys_ptr<TPMT_SIGNATURE> signature;
    const auto rc = Esys_Quote(impl_->esys, key.get(), ESYS_TR_PASSWORD, ESYS_TR_NONE, ESYS_TR_NONE,
                               &extra, &scheme, &wanted, into(attest_out), into(signature));
    if (rc != TSS2_RC_SUCCESS)
      return tpm_error("quoting", rc);
    out.quote.assign(attest_out->attestationData, attest_out->attestationData + attest_out->size);
    CUSTOS_TRY(out.signature, marshal<TPMT_SIGNATURE>(Tss2_MU_TPMT_SIGNATURE_Marshal, *signature));
    CUSTOS_TRY(const auto parsed, parse_quote(out.quote));
    CUSTOS_TRY(const auto digest,
               pcr_composite_digest(known.scheme->hash, parsed.selection, out.pcrs));
    out.clock = parsed.clock;
    if (crypto::equal(digest, parsed.pcr_digest))
      return out;
  }
  auto e = make_error(errc::tpm_failure, "the PCRs kept changing between reading and quoting");
  e.retryable = true;
  return e;
}

result<std::uint64_t> host_tpm::clock_ms() {
  esys_ptr<TPMS_TIME_INFO> info;
  const auto rc = Esys_ReadClock(impl_->esys, ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE, into(info));
  if (rc != TSS2_RC_SUCCESS)
    return tpm_error("reading the TPM's clock", rc);
  return std::uint64_t{info->clockInfo.clock};
}

result<void> host_tpm::extend(std::uint32_t pcr, const std::vector<crypto::hash_alg>& banks,
                              const std::vector<bytes>& digests) {
  TPML_DIGEST_VALUES values{};
  for (std::size_t i = 0; i < banks.size() && i < digests.size(); ++i) {
    auto& d = values.digests[values.count++];
    d.hashAlg = static_cast<TPMI_ALG_HASH>(banks[i]);
    std::memcpy(&d.digest, digests[i].data(), std::min(digests[i].size(), sizeof d.digest));
  }
  // PCR handles are 0-23 in ESYS as in the TPM.
  const auto rc = Esys_PCR_Extend(impl_->esys, ESYS_TR_PCR0 + pcr, ESYS_TR_PASSWORD, ESYS_TR_NONE,
                                  ESYS_TR_NONE, &values);
  if (rc != TSS2_RC_SUCCESS)
    return tpm_error("extending a PCR", rc);
  return {};
}

} // namespace custos::tpm
