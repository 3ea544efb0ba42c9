// The endorsement key and what its maker left in NV about it.

#include "adapters/tpm/ek_chain.hpp"
#include "adapters/tpm/host_tpm_impl.hpp"

#include <algorithm>
#include <cstring>

namespace custos::tpm {

namespace {

constexpr TPM2_HANDLE chain_first_index = 0x01C00100;
constexpr TPM2_HANDLE chain_last_index = 0x01C001FF;
constexpr std::size_t nv_index_bytes_max = 8192;
/// Handles that are kept for endorsement keys (TCG registry of reserved handles).
constexpr TPM2_HANDLE ek_first_handle = 0x81010000;
constexpr TPM2_HANDLE ek_last_handle = 0x8101FFFF;

} // namespace

std::uint16_t host_tpm::impl::nv_buffer_bytes() {
  const auto told = properties(TPM2_PT_NV_BUFFER_MAX, TPM2_PT_NV_BUFFER_MAX);
  if (!told || told->empty())
    return nv_read_bytes_min; // slow, but every TPM does it
  return static_cast<std::uint16_t>(
      std::clamp<std::uint32_t>(told->begin()->second, nv_read_bytes_min, TPM2_MAX_NV_BUFFER_SIZE));
}

result<bytes> host_tpm::impl::read_nv(TPM2_HANDLE index) {
  CUSTOS_TRY(const auto there, handles(index, index));
  if (there.empty())
    return make_error(errc::not_found, "there is no such NV index");
  CUSTOS_TRY(const auto handle, from_tpm(index, "reading about an NV index of the TPM's maker"));
  esys_ptr<TPM2B_NV_PUBLIC> about;
  auto rc = Esys_NV_ReadPublic(esys, handle.get(), ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE,
                               into(about), nullptr);
  if (rc != TSS2_RC_SUCCESS)
    return tpm_error("reading about an NV index of the TPM's maker", rc);
  const auto attributes = about->nvPublic.attributes;
  const std::size_t size = about->nvPublic.dataSize;
  if ((attributes & TPMA_NV_WRITTEN) == 0 || size == 0)
    return make_error(errc::not_found, "the NV index was never written");
  if (size > nv_index_bytes_max)
    return make_error(errc::too_large, "expected an NV index of at most 8192 bytes");
  // In lockout the index's own (empty) value is not taken without noDA (Part 1, 19.8.2).
  const bool by_index = (attributes & TPMA_NV_AUTHREAD) != 0 &&
                        ((attributes & (TPMA_NV_NO_DA | TPMA_NV_OWNERREAD)) != TPMA_NV_OWNERREAD ||
                         (permanent() & TPMA_PERMANENT_INLOCKOUT) == 0);
  const ESYS_TR authority = by_index ? handle.get() : ESYS_TR{ESYS_TR_RH_OWNER};
  const hierarchy_password_scope owner(*this, ESYS_TR_RH_OWNER);
  const std::size_t part_max = nv_buffer_bytes();
  bytes out;
  while (out.size() < size) {
    const auto part = static_cast<UINT16>(std::min(size - out.size(), part_max));
    esys_ptr<TPM2B_MAX_NV_BUFFER> data;
    rc = Esys_NV_Read(esys, authority, handle.get(), ESYS_TR_PASSWORD, ESYS_TR_NONE, ESYS_TR_NONE,
                      part, static_cast<UINT16>(out.size()), into(data));
    if (rc != TSS2_RC_SUCCESS && by_index)
      return failure("reading an NV index of the TPM's maker", rc);
    CUSTOS_CHECK(owner.judge("reading an NV index of the TPM's maker", rc));
    if (data->size == 0)
      return make_error(errc::tpm_failure, "the TPM reads an NV index shorter than it says it is");
    out.insert(out.end(), data->buffer, data->buffer + data->size);
  }
  return out;
}

result<std::vector<const ek_slot*>> host_tpm::impl::certified_slots(ek_kind kind) {
  const auto slots = ek_slots();
  CUSTOS_TRY(const auto there, handles(slots.front().certificate, chain_first_index - 1));
  std::vector<const ek_slot*> out;
  for (const auto& slot : slots)
    if ((kind == ek_kind::automatic || slot.kind == kind) &&
        std::find(there.begin(), there.end(), slot.certificate) != there.end())
      out.push_back(&slot);
  return out;
}

result<const ek_slot*> host_tpm::impl::existing_slot(ek_kind kind) {
  CUSTOS_TRY(const auto certified, certified_slots(kind));
  if (certified.empty()) {
    const auto slots = ek_slots();
    return &*std::find_if(slots.begin(), slots.end(), [kind](const ek_slot& slot) {
      return kind == ek_kind::automatic || slot.kind == kind;
    });
  }
  CUSTOS_TRY(const auto closed, endorsement_closed());
  if (closed)
    // Then a key is open to us if it is there already and takes its own authorization value.
    for (const auto* const slot : certified)
      if (slot->high_range) {
        CUSTOS_TRY(const auto there, persistent_ek(*slot));
        if (there)
          return slot;
      }
  return certified.front();
}

result<TPM2B_PUBLIC> host_tpm::impl::shape_of(const ek_slot& slot) {
  auto shape = ek_template(slot);
  auto own = read_nv(slot.shape);
  if (!own && own.failure().code != errc::not_found)
    return own.failure();
  if (own) {
    // Behind the template there may be padding, as behind certificates.
    std::size_t offset = 0;
    TPMT_PUBLIC area{};
    if (Tss2_MU_TPMT_PUBLIC_Unmarshal(own->data(), own->size(), &offset, &area) != TSS2_RC_SUCCESS)
      return make_error(errc::tpm_failure, "the EK template in NV does not unmarshal");
    shape.publicArea = area;
  }
  auto nonce = slot.nonce == 0 ? result<bytes>(make_error(errc::not_found, "")) // no such index
                               : read_nv(slot.nonce);
  if (!nonce && nonce.failure().code != errc::not_found)
    return nonce.failure();
  if (nonce) {
    auto& unique = shape.publicArea.unique;
    const bool rsa = shape.publicArea.type == TPM2_ALG_RSA;
    const std::size_t room = rsa ? 256 : 32;
    if (nonce->size() > room)
      return make_error(errc::tpm_failure, "the EK nonce in NV is longer than the key");
    std::memcpy(rsa ? unique.rsa.buffer : unique.ecc.x.buffer, nonce->data(), nonce->size());
  }
  return shape;
}

result<TPM2B_PUBLIC> host_tpm::impl::public_of(const object& persistent) {
  esys_ptr<TPM2B_PUBLIC> area;
  const auto rc = Esys_ReadPublic(esys, persistent.get(), ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE,
                                  into(area), nullptr, nullptr);
  if (rc != TSS2_RC_SUCCESS)
    return tpm_error("reading about a persistent key", rc);
  return *area;
}

result<std::optional<host_tpm::impl::primary_key>>
host_tpm::impl::persistent_ek(const ek_slot& slot) {
  std::optional<primary_key> none;
  const auto in_nv = read_nv(slot.certificate);
  const auto certificate =
      in_nv ? crypto::certificate_from_der(without_padding(*in_nv)) : in_nv.failure();
  if (!certificate)
    return none; // nothing says which key would be the right one
  CUSTOS_TRY(const auto there, handles(ek_first_handle, ek_last_handle));
  for (const auto handle : there) {
    CUSTOS_TRY(auto found, from_tpm(handle, "opening a persistent key"));
    CUSTOS_TRY(const auto area, public_of(found));
    CUSTOS_TRY(const auto octets,
               marshal<TPMT_PUBLIC>(Tss2_MU_TPMT_PUBLIC_Marshal, area.publicArea));
    const auto known = parse_public(octets);
    if (known && check_endorsement_key(*known) && certificate->public_key().same_public(known->key))
      return std::optional(primary_key{std::move(found), area});
  }
  return none;
}

result<host_tpm::impl::primary_key> host_tpm::impl::open_ek(const ek_slot& slot) {
  if (const auto saved = made_eks.find(slot.certificate); saved != made_eks.end()) {
    ESYS_TR handle = ESYS_TR_NONE;
    if (Esys_ContextLoad(esys, &saved->second.context, &handle) == TSS2_RC_SUCCESS)
      return primary_key{object(esys, handle), saved->second.area};
    made_eks.erase(saved);
  }
  CUSTOS_TRY(auto persistent, persistent_ek(slot));
  if (persistent)
    return *std::move(persistent);
  CUSTOS_TRY(const auto shape, shape_of(slot));
  CUSTOS_TRY(auto made, create_primary(ESYS_TR_RH_ENDORSEMENT, shape));
  esys_ptr<TPMS_CONTEXT> context;
  if (Esys_ContextSave(esys, made.handle.get(), into(context)) == TSS2_RC_SUCCESS)
    made_eks[slot.certificate] = {*context, made.area};
  return made;
}

result<host_tpm::impl::primary_key> host_tpm::impl::open_ek(ek_kind kind) {
  CUSTOS_TRY(const auto* const slot, existing_slot(kind));
  return open_ek(*slot);
}

result<ek_credentials> host_tpm::impl::read_credentials(ek_kind kind) {
  CUSTOS_TRY(const auto* const slot, existing_slot(kind));
  CUSTOS_TRY(const auto certified, certified_slots(kind));
  ek_credentials out;
  out.is_second_choice = !certified.empty() && certified.front() != slot;
  auto certificate = read_nv(slot->certificate);
  if (!certificate && certificate.failure().code == errc::not_found)
    return out;
  CUSTOS_TRY(const auto in_nv, std::move(certificate));
  out.certificate = to_bytes(without_padding(in_nv));
  const auto leaf = crypto::certificate_from_der(out.certificate);
  if (!leaf)
    return out; // a node says what is wrong with it
  CUSTOS_TRY(const auto indices, handles(chain_first_index, chain_last_index));
  bytes concatenated;
  for (const auto index : indices) {
    const auto part = read_nv(index);
    if (!part && part.failure().code == errc::not_found)
      continue;
    if (!part || concatenated.size() + part->size() > chain_bytes_max)
      return out;
    concatenated.insert(concatenated.end(), part->begin(), part->end());
  }
  if (const auto pool = split_chain(concatenated))
    out.intermediates = path_above(*leaf, *pool, ek_intermediates_max);
  return out;
}

result<ek_credentials> host_tpm::read_ek_credentials() {
  return impl_->read_credentials(impl_->wanted_ek);
}

result<bytes> host_tpm::ek_public() {
  CUSTOS_TRY(const auto ek, impl_->open_ek(impl_->wanted_ek));
  return marshal<TPMT_PUBLIC>(Tss2_MU_TPMT_PUBLIC_Marshal, ek.area.publicArea);
}

result<bool> host_tpm::is_ek_slow() {
  CUSTOS_TRY(const auto* const slot, impl_->existing_slot(impl_->wanted_ek));
  if (ek_template(*slot).publicArea.type != TPM2_ALG_RSA ||
      impl_->made_eks.contains(slot->certificate))
    return false;
  CUSTOS_TRY(const auto persistent, impl_->persistent_ek(*slot));
  return !persistent;
}

void host_tpm::choose_ek(ek_kind kind) {
  impl_->wanted_ek = kind;
}

result<ek_kind> host_tpm::chosen_ek() {
  CUSTOS_TRY(const auto* const slot, impl_->existing_slot(impl_->wanted_ek));
  return slot->kind;
}

} // namespace custos::tpm
