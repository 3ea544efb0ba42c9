// What the TPM wants to see before it does as it is told: passwords of hierarchies, policies of
// endorsement keys; and what it says when it does not.

#include "adapters/tpm/host_tpm_impl.hpp"
#include "messages/causes.hpp"

#include <algorithm>
#include <array>
#include <cstring>

namespace custos::tpm {

namespace {

bool refuses_authority(TSS2_RC rc) {
  return is_tpm_code(rc) && (bare(rc) == TPM2_RC_AUTH_FAIL || bare(rc) == TPM2_RC_BAD_AUTH);
}

error closed_hierarchy(ESYS_TR hierarchy, bool password_given) {
  const bool owner = hierarchy == ESYS_TR_RH_OWNER;
  const std::string option(owner ? owner_password_option : endorsement_password_option);
  const std::string name = owner ? "owner" : "endorsement";
  // No authorization of a hierarchy counts for the lockout (Part 1, 19.8.2): asking again is safe.
  return caused_by(
      owner ? cause::none : cause::needs_endorsement_password,
      field_error(errc::tpm_failure, option,
                  password_given
                      ? "the TPM refuses the password of its " + name +
                            " hierarchy: give the right one with " + option
                      : "the TPM's " + name + " hierarchy has a password: give it with " + option));
}

/// The two branches of PolicyB (EK Credential Profile 2.6, B.6): PolicyA, and PolicyAuthorizeNV of
/// the index that templates.cpp names.
TPML_DIGEST branches_of_policy_b(TPMI_ALG_HASH name_alg) {
  constexpr std::array<std::uint8_t, 32> c_sha256{0x37, 0x67, 0xe2, 0xed, 0xd4, 0x3f, 0xf4, 0x5a,
                                                  0x3a, 0x7e, 0x1e, 0xae, 0xfc, 0xef, 0x78, 0x64,
                                                  0x3d, 0xca, 0x96, 0x46, 0x32, 0xe7, 0xaa, 0xd8,
                                                  0x2c, 0x67, 0x3a, 0x30, 0xd8, 0x63, 0x3f, 0xde};
  constexpr std::array<std::uint8_t, 48> a_sha384{
      0x8b, 0xbf, 0x22, 0x66, 0x53, 0x7c, 0x17, 0x1c, 0xb5, 0x6e, 0x40, 0x3c,
      0x4d, 0xc1, 0xd4, 0xb6, 0x4f, 0x43, 0x26, 0x11, 0xdc, 0x38, 0x6e, 0x6f,
      0x53, 0x20, 0x50, 0xc3, 0x27, 0x8c, 0x93, 0x0e, 0x14, 0x3e, 0x8b, 0xb1,
      0x13, 0x38, 0x24, 0xcc, 0xb4, 0x31, 0x05, 0x38, 0x71, 0xc6, 0xdb, 0x53};
  constexpr std::array<std::uint8_t, 48> c_sha384{
      0xd6, 0x03, 0x2c, 0xe6, 0x1f, 0x2f, 0xb3, 0xc2, 0x40, 0xeb, 0x3c, 0xf6,
      0xa3, 0x32, 0x37, 0xef, 0x2b, 0x6a, 0x16, 0xf4, 0x29, 0x3c, 0x22, 0xb4,
      0x55, 0xe2, 0x61, 0xcf, 0xfd, 0x21, 0x7a, 0xd5, 0xb4, 0x94, 0x7c, 0x2d,
      0x73, 0xe6, 0x30, 0x05, 0xee, 0xd2, 0xdc, 0x2b, 0x35, 0x93, 0xd1, 0x65};
  TPML_DIGEST out{};
  const auto add = [&out](const auto& digest) {
    auto& to = out.digests[out.count++];
    to.size = static_cast<UINT16>(digest.size());
    std::memcpy(to.buffer, digest.data(), digest.size());
  };
  if (name_alg == TPM2_ALG_SHA384) {
    add(a_sha384);
    add(c_sha384);
  } else {
    add(policy_a_sha256);
    add(c_sha256);
  }
  return out;
}

} // namespace

bool wants_password(const error& e) {
  return e.field == owner_password_option || e.field == endorsement_password_option;
}

host_tpm::impl::hierarchy_password_scope::hierarchy_password_scope(impl& tpm, ESYS_TR hierarchy)
    : tpm_(tpm), hierarchy_(hierarchy) {
  const auto& password =
      hierarchy == ESYS_TR_RH_OWNER ? tpm.passwords.owner : tpm.passwords.endorsement;
  const TPMA_PERMANENT has_one = hierarchy == ESYS_TR_RH_OWNER ? TPMA_PERMANENT_OWNERAUTHSET
                                                               : TPMA_PERMANENT_ENDORSEMENTAUTHSET;
  if (!password || (tpm.permanent() & has_one) == 0)
    return;
  TPM2B_AUTH value{};
  value.size = static_cast<UINT16>(std::min(password->size(), sizeof value.buffer));
  std::memcpy(value.buffer, password->reveal_secret().data(), value.size);
  told_ = Esys_TR_SetAuth(tpm.esys, hierarchy, &value) == TSS2_RC_SUCCESS;
  crypto::wipe(&value, sizeof value);
}

host_tpm::impl::hierarchy_password_scope::~hierarchy_password_scope() {
  if (!told_)
    return;
  const TPM2B_AUTH none{};
  Esys_TR_SetAuth(tpm_.esys, hierarchy_, &none);
  static_cast<void>(tpm_.write_over_answer()); // the command is in the same buffer
}

result<void> host_tpm::impl::hierarchy_password_scope::judge(const char* doing, TSS2_RC rc) const {
  if (refuses_authority(rc))
    return closed_hierarchy(hierarchy_, told_);
  if (rc != TSS2_RC_SUCCESS)
    return tpm_.failure(doing, rc);
  return {};
}

TPMA_PERMANENT host_tpm::impl::permanent() {
  const auto told = properties(TPM2_PT_PERMANENT, TPM2_PT_PERMANENT);
  return told && !told->empty() ? told->begin()->second : 0;
}

error host_tpm::impl::failure(const char* doing, TSS2_RC rc) {
  auto e = tpm_error(doing, rc);
  if (rc != TPM2_RC_LOCKOUT)
    return e;
  e.message = std::string(doing) + ": the TPM is in lockout after too many wrong authorizations";
  // It forgets one of them in so many seconds (Part 1, 19.8.3); 0: never by itself.
  const auto told = properties(TPM2_PT_LOCKOUT_INTERVAL, TPM2_PT_LOCKOUT_INTERVAL);
  if (told && !told->empty() && told->begin()->second != 0)
    e.message += "; it ends by itself within " + std::to_string(told->begin()->second) + " s";
  e.message += "; `tpm2_dictionarylockout --clear-lockout` ends it now";
  return e;
}

result<void> host_tpm::impl::secret_policy(ESYS_TR session) {
  const hierarchy_password_scope endorsement(*this, ESYS_TR_RH_ENDORSEMENT);
  return endorsement.judge("authorising the endorsement key",
                           Esys_PolicySecret(esys, ESYS_TR_RH_ENDORSEMENT, session,
                                             ESYS_TR_PASSWORD, ESYS_TR_NONE, ESYS_TR_NONE, nullptr,
                                             nullptr, nullptr, 0, nullptr, nullptr));
}

result<bool> host_tpm::impl::endorsement_closed() {
  if (passwords.endorsement || (permanent() & TPMA_PERMANENT_ENDORSEMENTAUTHSET) == 0)
    return false;
  CUSTOS_TRY(const auto session, policy_session());
  const auto open = secret_policy(session.get()); // the value that was set may be the empty one
  if (!open && !wants_password(open.failure()))
    return open.failure();
  return !open.ok();
}

/// The storage root key and endorsement keys of the high range take their own (empty) authorization
/// value, endorsement keys of the low range their policy only: that the endorsement hierarchy is
/// authorised. In lockout a TPM takes no value of keys without noDA (Part 1, 19.8.2), but policies.
result<host_tpm::impl::object> host_tpm::impl::authorise(const primary_key& key) {
  const auto& area = key.area.publicArea;
  const bool by_value = (area.objectAttributes & TPMA_OBJECT_USERWITHAUTH) != 0;
  if (by_value && ((area.objectAttributes & TPMA_OBJECT_NODA) != 0 ||
                   (permanent() & TPMA_PERMANENT_INLOCKOUT) == 0))
    return object(ESYS_TR_PASSWORD);
  CUSTOS_TRY(auto session, authorizing_session(key, area.nameAlg));
  CUSTOS_CHECK(secret_policy(session.get()));
  if (!by_value)
    return session;
  const auto branches = branches_of_policy_b(area.nameAlg);
  if (const auto rc =
          Esys_PolicyOR(esys, session.get(), ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE, &branches);
      rc != TSS2_RC_SUCCESS)
    return failure("authorising the endorsement key", rc);
  return session;
}

result<bytes> host_tpm::impl::name_of(const object& key, const char* doing) {
  esys_ptr<TPM2B_NAME> name;
  if (const auto rc = Esys_TR_GetName(esys, key.get(), into(name)); rc != TSS2_RC_SUCCESS)
    return tpm_error(doing, rc);
  return bytes(name->name, name->name + name->size);
}

result<host_tpm::impl::primary_key> host_tpm::impl::storage_key() {
  auto root = create_primary(ESYS_TR_RH_OWNER, srk_template());
  if (root || !wants_password(root.failure()))
    return root;
  return open_ek(wanted_ek);
}

result<host_tpm::impl::primary_key> host_tpm::impl::storage_key(byte_view name) {
  std::optional<error> closed;
  {
    auto root = create_primary(ESYS_TR_RH_OWNER, srk_template());
    if (!root && !wants_password(root.failure()))
      return root.failure();
    if (!root) {
      closed = std::move(root).failure();
    } else {
      CUSTOS_TRY(const auto its_name, name_of(root->handle));
      if (name.empty() || crypto::equal(its_name, name))
        return root;
    }
  } // a TPM may have three places for keys
  if (!name.empty()) {
    CUSTOS_TRY(auto slots, certified_slots(ek_kind::automatic));
    CUSTOS_TRY(const auto* const usual, existing_slot(wanted_ek));
    if (std::find(slots.begin(), slots.end(), usual) == slots.end())
      slots.push_back(usual);
    for (const auto* const slot : slots) {
      auto ek = open_ek(*slot);
      if (!ek) {
        closed = std::move(ek).failure();
        continue;
      }
      CUSTOS_TRY(const auto its_name, name_of(ek->handle));
      if (crypto::equal(its_name, name))
        return ek;
    }
  }
  if (closed)
    return *std::move(closed);
  return make_error(errc::corrupted, "the TPM has no such storage key: it was cleared, or it is "
                                     "another TPM");
}

result<bool> host_tpm::lacks_endorsement_password() {
  return impl_->endorsement_closed();
}

} // namespace custos::tpm
