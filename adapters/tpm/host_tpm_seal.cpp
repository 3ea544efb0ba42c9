// Sealing (TPM 2.0 Part 1, 27.7; Part 3, 12.1, 12.7): a secret inside an object of the TPM that has
// no key, wrapped by a storage key. It travels between TPM and processor only encrypted under a
// session whose salt only the storage key opens (Part 1, 19.6, 21.2): who listens on the bus learns
// nothing. The name of the storage key is kept with the object, so that who sits between the two
// cannot offer a storage key of their own later.

#include "adapters/crypto/providers.hpp"
#include "adapters/tpm/host_tpm_impl.hpp"

#include <algorithm>

namespace custos::tpm {

namespace {

constexpr TPMT_SYM_DEF no_cipher{TPM2_ALG_NULL, {}, {}};
constexpr TPMA_OBJECT sealed_attributes =
    TPMA_OBJECT_FIXEDTPM | TPMA_OBJECT_FIXEDPARENT | TPMA_OBJECT_NODA;

/// TPM2_PolicyPCR with the values of now (Part 3, 23.7).
result<void> require_pcrs(ESYS_CONTEXT* esys, ESYS_TR session, std::uint32_t pcrs) {
  const TPM2B_DIGEST now{};
  const TPML_PCR_SELECTION selection{1, {selection_of(TPM2_ALG_SHA256, pcrs)}};
  const auto rc =
      Esys_PolicyPCR(esys, session, ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE, &now, &selection);
  if (rc != TSS2_RC_SUCCESS)
    return tpm_error("asking for a policy of PCRs", rc);
  return {};
}

error other_tpm() {
  return make_error(errc::corrupted,
                    "the TPM does not recognize the sealed secret: it was cleared, another TPM "
                    "sealed the secret, or the file was changed");
}

} // namespace

result<host_tpm::impl::object> host_tpm::impl::start_session(ESYS_TR salt, TPM2_SE type,
                                                             const TPMT_SYM_DEF& cipher,
                                                             TPMI_ALG_HASH hash) {
  ESYS_TR session = ESYS_TR_NONE;
  const auto rc = Esys_StartAuthSession(esys, salt, ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE,
                                        ESYS_TR_NONE, nullptr, type, &cipher, hash, &session);
  if (rc != TSS2_RC_SUCCESS)
    return tpm_error("starting a session", rc);
  return object(esys, session);
}

result<host_tpm::impl::object> host_tpm::impl::policy_session(TPMI_ALG_HASH hash, TPM2_SE type) {
  return start_session(ESYS_TR_NONE, type, no_cipher, hash);
}

result<host_tpm::impl::object> host_tpm::impl::authorizing_session(const primary_key& salt,
                                                                   TPMI_ALG_HASH hash) {
  return start_session(crypto::fips_provider_active() ? salt.handle.get() : ESYS_TR_NONE,
                       TPM2_SE_POLICY, no_cipher, hash);
}

result<host_tpm::impl::object> host_tpm::impl::encrypting_session(const primary_key& salt,
                                                                  TPMA_SESSION what) {
  TPMT_SYM_DEF cipher{};
  cipher.algorithm = TPM2_ALG_AES;
  cipher.keyBits.aes = 128;
  cipher.mode.aes = TPM2_ALG_CFB;
  CUSTOS_TRY(auto session, start_session(salt.handle.get(), TPM2_SE_HMAC, cipher, TPM2_ALG_SHA256));
  const auto rc =
      Esys_TRSess_SetAttributes(esys, session.get(), TPMA_SESSION_CONTINUESESSION | what, 0xFF);
  if (rc != TSS2_RC_SUCCESS)
    return tpm_error("setting up an encrypted session", rc);
  return session;
}

result<host_tpm::impl::object> host_tpm::impl::load(const primary_key& parent,
                                                    const TPM2B_PUBLIC& area,
                                                    const TPM2B_PRIVATE& wrapped, TSS2_RC& rc) {
  CUSTOS_TRY(const auto authority, authorise(parent));
  ESYS_TR handle = ESYS_TR_NONE;
  rc = Esys_Load(esys, parent.handle.get(), authority.get(), ESYS_TR_NONE, ESYS_TR_NONE, &wrapped,
                 &area, &handle);
  return object(esys, handle);
}

result<crypto::secret_bytes> host_tpm::impl::unseal(const object& loaded, const primary_key& salt,
                                                    const std::optional<object>& policy,
                                                    TSS2_RC& rc) {
  CUSTOS_TRY(const auto session, encrypting_session(salt, TPMA_SESSION_ENCRYPT));
  esys_ptr<TPM2B_SENSITIVE_DATA> secret;
  rc = Esys_Unseal(esys, loaded.get(), policy ? policy->get() : session.get(),
                   policy ? session.get() : ESYS_TR_NONE, ESYS_TR_NONE, into(secret));
  if (rc != TSS2_RC_SUCCESS)
    return crypto::secret_bytes();
  return take_secret(*secret);
}

result<sealed_object> host_tpm::seal(const crypto::secret_bytes& secret, std::uint32_t pcrs) {
  auto* const esys = impl_->esys;
  if (secret.empty() || secret.size() > sealed_secret_bytes_max)
    return make_error(errc::invalid_argument, "expected a secret of 1 to 64 bytes");
  CUSTOS_TRY(const auto parent, impl_->storage_key());
  TPM2B_PUBLIC shape{};
  shape.publicArea.type = TPM2_ALG_KEYEDHASH;
  shape.publicArea.nameAlg = TPM2_ALG_SHA256;
  shape.publicArea.parameters.keyedHashDetail.scheme.scheme = TPM2_ALG_NULL;
  // With a policy nothing but the policy opens it; without one its empty authorization value does.
  shape.publicArea.objectAttributes =
      sealed_attributes | (pcrs == 0 ? TPMA_OBJECT_USERWITHAUTH : TPMA_OBJECT_ADMINWITHPOLICY);
  if (pcrs != 0) {
    CUSTOS_TRY(const auto banks, active_banks());
    // A policy over a bank that is not there would hold for any state of the machine.
    if (std::find(banks.begin(), banks.end(), crypto::hash_alg::sha256) == banks.end())
      return make_error(errc::unsupported, "the TPM has no PCRs of SHA-256");
    // What the policy comes to, without being one.
    CUSTOS_TRY(const auto trial, impl_->policy_session(TPM2_ALG_SHA256, TPM2_SE_TRIAL));
    CUSTOS_CHECK(require_pcrs(esys, trial.get(), pcrs));
    esys_ptr<TPM2B_DIGEST> digest;
    const auto rc = Esys_PolicyGetDigest(esys, trial.get(), ESYS_TR_NONE, ESYS_TR_NONE,
                                         ESYS_TR_NONE, into(digest));
    if (rc != TSS2_RC_SUCCESS)
      return tpm_error("computing a policy of PCRs", rc);
    shape.publicArea.authPolicy = *digest;
  }
  CUSTOS_TRY(const auto session,
             impl_->encrypting_session(parent, TPMA_SESSION_DECRYPT | TPMA_SESSION_ENCRYPT));
  CUSTOS_TRY(const auto authority, impl_->authorise(parent));
  TPM2B_SENSITIVE_CREATE sensitive{};
  auto& data = sensitive.sensitive.data;
  data.size = static_cast<UINT16>(secret.size());
  std::copy(secret.reveal_secret().begin(), secret.reveal_secret().end(), data.buffer);
  const TPM2B_DATA outside{};
  const TPML_PCR_SELECTION none{};
  esys_ptr<TPM2B_PRIVATE> sealed;
  esys_ptr<TPM2B_PUBLIC> made;
  const auto rc = Esys_Create(esys, parent.handle.get(), authority.get(), session.get(),
                              ESYS_TR_NONE, &sensitive, &shape, &outside, &none, into(sealed),
                              into(made), nullptr, nullptr, nullptr);
  crypto::wipe(&sensitive, sizeof sensitive);
  CUSTOS_CHECK(impl_->write_over_command());
  if (rc != TSS2_RC_SUCCESS)
    return impl_->failure("sealing a secret", rc);
  sealed_object out;
  CUSTOS_TRY(out.public_area, marshal<TPM2B_PUBLIC>(Tss2_MU_TPM2B_PUBLIC_Marshal, *made));
  CUSTOS_TRY(out.private_area, marshal<TPM2B_PRIVATE>(Tss2_MU_TPM2B_PRIVATE_Marshal, *sealed));
  CUSTOS_TRY(out.parent_name, impl_->name_of(parent.handle));
  return out;
}

result<crypto::secret_bytes> host_tpm::unseal(const sealed_object& object, std::uint32_t pcrs) {
  CUSTOS_TRY(const auto shape, unmarshal<TPM2B_PUBLIC>(Tss2_MU_TPM2B_PUBLIC_Unmarshal,
                                                       object.public_area, "sealed object"));
  CUSTOS_TRY(const auto sealed, unmarshal<TPM2B_PRIVATE>(Tss2_MU_TPM2B_PRIVATE_Unmarshal,
                                                         object.private_area, "sealed object"));
  if (object.parent_name.empty())
    return other_tpm();
  auto parent = impl_->storage_key(object.parent_name);
  if (!parent)
    return parent.failure().code == errc::corrupted ? other_tpm() : parent.failure();
  TSS2_RC rc = TSS2_RC_SUCCESS;
  CUSTOS_TRY(const auto loaded, impl_->load(*parent, shape, sealed, rc));
  // Whatever the TPM has against the object itself (Part 2, 6.6.3: an error about a parameter).
  if (is_tpm_code(rc) && (rc & TPM2_RC_FMT1) != 0 && (rc & TPM2_RC_P) != 0)
    return other_tpm();
  if (rc != TSS2_RC_SUCCESS)
    return tpm_error("loading a sealed secret", rc);
  std::optional<impl::object> policy;
  if (pcrs != 0) {
    CUSTOS_TRY(auto started, impl_->authorizing_session(*parent, TPM2_ALG_SHA256));
    CUSTOS_CHECK(require_pcrs(impl_->esys, started.get(), pcrs));
    policy.emplace(std::move(started));
  }
  CUSTOS_TRY(auto secret, impl_->unseal(loaded, *parent, policy, rc));
  if (is_tpm_code(rc) && (bare(rc) == TPM2_RC_POLICY_FAIL || rc == TPM2_RC_PCR_CHANGED))
    return make_error(
        errc::forbidden,
        "the TPM refuses to unseal the secret: the PCRs it was sealed to have changed");
  if (rc != TSS2_RC_SUCCESS)
    return tpm_error("unsealing a secret", rc);
  return secret;
}

} // namespace custos::tpm
