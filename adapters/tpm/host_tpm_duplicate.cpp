// Secrets that somebody sealed for an endorsement key (TPM 2.0 Part 1, 23.3): the object is no
// child of any key of this TPM, only wrapped for one. The TPM takes it in (Part 3, 13.3), and opens
// it while its policy holds. What comes out is encrypted on its way to the processor, under a
// session whose salt only the endorsement key opens.

#include "adapters/tpm/host_tpm_impl.hpp"

#include <algorithm>

namespace custos::tpm {

namespace {

error refused(const char* member, const std::string& message) {
  return field_error(errc::invalid_argument, member, message);
}

/// A structure that the caller sent, whole.
template <class T>
result<T> given(TSS2_RC (*read)(const std::uint8_t*, std::size_t, std::size_t*, T*), byte_view data,
                const char* member, const char* expected) {
  auto out = unmarshal<T>(read, data, member);
  if (!out)
    return refused(member, expected);
  return out;
}

error other_values() {
  auto e = make_error(
      errc::forbidden,
      "the TPM refuses to unseal the secret: its PCRs differ from the values it was sealed to");
  e.check = "pcr-policy";
  return e;
}

/// The TPM has something against a parameter (Part 2, 6.6.3), not against itself or a session.
bool about_parameter(TSS2_RC rc) {
  return is_tpm_code(rc) && (rc & TPM2_RC_FMT1) != 0 && (rc & TPM2_RC_P) != 0;
}

struct sealed_duplicate {
  TPM2B_PUBLIC area{};
  TPM2B_PRIVATE wrapped{};
  TPM2B_ENCRYPTED_SECRET seed{};
  TPML_PCR_SELECTION pcrs{}; ///< count 0: no policy of PCRs
  TPM2B_DIGEST pcr_digest{};
};

bool all_zero(const TPM2B_DIGEST& d) {
  return std::all_of(d.buffer, d.buffer + d.size, [](BYTE b) { return b == 0; });
}

/// Only sealed data, and only policies of PCRs: so the answer to a wrong request is a sentence, not
/// a code of the TPM.
result<void> check_object(const TPMT_PUBLIC& area, bool with_pcrs) {
  constexpr const char* member = "/public_area";
  constexpr TPMA_OBJECT never = TPMA_OBJECT_FIXEDTPM | TPMA_OBJECT_FIXEDPARENT |
                                TPMA_OBJECT_RESTRICTED | TPMA_OBJECT_DECRYPT |
                                TPMA_OBJECT_SIGN_ENCRYPT | TPMA_OBJECT_ENCRYPTEDDUPLICATION;
  if (area.type != TPM2_ALG_KEYEDHASH ||
      area.parameters.keyedHashDetail.scheme.scheme != TPM2_ALG_NULL)
    return refused(member, "expected sealed data: type KEYEDHASH without a scheme");
  if ((area.objectAttributes & never) != 0)
    return refused(member, "expected none of the attributes fixedTPM, fixedParent, restricted, "
                           "decrypt, sign and encryptedDuplication");
  if (with_pcrs && area.authPolicy.size == 0)
    return refused(member, "expected a policy of PCRs, as policy_pcr is given");
  if (!with_pcrs && !all_zero(area.authPolicy))
    return refused("/policy_pcr",
                   "expected the PCRs that the object is sealed to: it has a policy");
  if (area.authPolicy.size == 0 && (area.objectAttributes & TPMA_OBJECT_USERWITHAUTH) == 0)
    return refused(member, "expected a policy, or the attribute userWithAuth");
  return {};
}

result<sealed_duplicate> read_duplicate(const unseal_duplicate& d) {
  sealed_duplicate out;
  CUSTOS_TRY(out.area, given<TPM2B_PUBLIC>(Tss2_MU_TPM2B_PUBLIC_Unmarshal, d.public_area,
                                           "/public_area", "expected a TPM2B_PUBLIC"));
  CUSTOS_TRY(out.wrapped, given<TPM2B_PRIVATE>(Tss2_MU_TPM2B_PRIVATE_Unmarshal, d.private_area,
                                               "/private_area", "expected a TPM2B_PRIVATE"));
  CUSTOS_TRY(out.seed,
             given<TPM2B_ENCRYPTED_SECRET>(Tss2_MU_TPM2B_ENCRYPTED_SECRET_Unmarshal, d.seed,
                                           "/seed", "expected a TPM2B_ENCRYPTED_SECRET"));
  if (!d.pcrs.empty()) {
    CUSTOS_TRY(out.pcrs,
               given<TPML_PCR_SELECTION>(Tss2_MU_TPML_PCR_SELECTION_Unmarshal, d.pcrs,
                                         "/policy_pcr/pcrs", "expected a TPML_PCR_SELECTION"));
    if (out.pcrs.count == 0)
      return refused("/policy_pcr/pcrs", "expected at least one PCR");
  }
  if (!d.pcr_digest.empty()) {
    CUSTOS_TRY(out.pcr_digest,
               given<TPM2B_DIGEST>(Tss2_MU_TPM2B_DIGEST_Unmarshal, d.pcr_digest,
                                   "/policy_pcr/pcr_digest", "expected a TPM2B_DIGEST"));
  }
  CUSTOS_CHECK(check_object(out.area.publicArea, out.pcrs.count != 0));
  return out;
}

/// PCRs that are not there would be left out of the digest without a word.
result<void> check_selection(const TPML_PCR_SELECTION& wanted, const TPML_PCR_SELECTION& there) {
  for (UINT32 i = 0; i < wanted.count; ++i) {
    const auto& w = wanted.pcrSelections[i];
    const auto* const end = there.pcrSelections + there.count;
    const auto* const bank =
        std::find_if(there.pcrSelections, end, [&w](const auto& s) { return s.hash == w.hash; });
    bool any = false;
    bool all = bank != end;
    for (unsigned octet = 0; octet < w.sizeofSelect; ++octet) {
      any = any || w.pcrSelect[octet] != 0;
      all = all && (octet < bank->sizeofSelect ? (w.pcrSelect[octet] & ~bank->pcrSelect[octet]) == 0
                                               : w.pcrSelect[octet] == 0);
    }
    if (!any || !all)
      return refused("/policy_pcr/pcrs", "expected PCRs of the TPM's active banks");
  }
  return {};
}

result<void> hold_policy(ESYS_CONTEXT* esys, ESYS_TR session, const sealed_duplicate& d) {
  if (d.pcrs.count == 0)
    return {}; // the policy of the object is that of a session in which nothing was asked
  const auto rc = Esys_PolicyPCR(esys, session, ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE,
                                 &d.pcr_digest, &d.pcrs);
  if (about_parameter(rc) && d.pcr_digest.size != 0)
    return other_values();
  if (rc != TSS2_RC_SUCCESS)
    return tpm_error("asking for a policy of PCRs", rc);
  return {};
}

} // namespace

/// The object, wrapped anew for its parent and loaded.
result<host_tpm::impl::object> host_tpm::impl::take_in(const primary_key& ek,
                                                       const TPM2B_PUBLIC& area,
                                                       const TPM2B_PRIVATE& wrapped,
                                                       const TPM2B_ENCRYPTED_SECRET& seed) {
  const auto not_for_us = [](TSS2_RC rc) {
    return refused(
        "/private_area",
        "expected an object that was sealed for this endorsement key, with an outer wrap "
        "only: " +
            tpm_error("the TPM says", rc).message);
  };
  TPMT_SYM_DEF_OBJECT no_inner_wrap{};
  no_inner_wrap.algorithm = TPM2_ALG_NULL;
  const TPM2B_DATA no_key{};
  esys_ptr<TPM2B_PRIVATE> made;
  TSS2_RC rc = TSS2_RC_SUCCESS;
  {
    CUSTOS_TRY(const auto authority, authorise(ek));
    rc = Esys_Import(esys, ek.handle.get(), authority.get(), ESYS_TR_NONE, ESYS_TR_NONE, &no_key,
                     &area, &wrapped, &seed, &no_inner_wrap, into(made));
  }
  if (about_parameter(rc))
    return not_for_us(rc);
  if (rc != TSS2_RC_SUCCESS)
    return failure("importing a sealed object", rc);
  CUSTOS_TRY(auto loaded, load(ek, area, *made, rc));
  if (about_parameter(rc))
    return not_for_us(rc);
  if (rc != TSS2_RC_SUCCESS)
    return failure("loading a sealed object", rc);
  return loaded;
}

result<crypto::secret_bytes> host_tpm::unseal_for_ek(ek_kind kind, const unseal_duplicate& d) {
  CUSTOS_TRY(const auto sealed, read_duplicate(d));
  CUSTOS_TRY(const auto assigned, impl_->assigned_pcrs());
  CUSTOS_CHECK(check_selection(sealed.pcrs, assigned));
  CUSTOS_TRY(const auto ek, impl_->open_ek(kind));
  CUSTOS_TRY(const auto loaded, impl_->take_in(ek, sealed.area, sealed.wrapped, sealed.seed));
  const auto& area = sealed.area.publicArea;
  std::optional<impl::object> policy;
  if (area.authPolicy.size != 0) {
    CUSTOS_TRY(auto started, impl_->authorizing_session(ek, area.nameAlg));
    CUSTOS_CHECK(hold_policy(impl_->esys, started.get(), sealed));
    policy.emplace(std::move(started));
  }
  TSS2_RC rc = TSS2_RC_SUCCESS;
  CUSTOS_TRY(auto secret, impl_->unseal(loaded, ek, policy, rc));
  if (is_tpm_code(rc) && (bare(rc) == TPM2_RC_POLICY_FAIL || rc == TPM2_RC_PCR_CHANGED))
    return other_values();
  if (is_tpm_code(rc) && (bare(rc) == TPM2_RC_AUTH_FAIL || bare(rc) == TPM2_RC_BAD_AUTH))
    return refused("/public_area", "expected an object without an authorization value");
  if (rc != TSS2_RC_SUCCESS)
    return impl_->failure("unsealing a secret", rc);
  return secret;
}

} // namespace custos::tpm
