#pragma once
// Recognises by their digests the events that record whether Secure Boot is enforced. Pure.

#include "adapters/crypto/crypto.hpp"
#include "adapters/eventlog/signature_list.hpp"

namespace custos::attestation {

/// These are the vendors of the variables that firmware and shim measure.
inline constexpr eventlog::efi_guid global_variable_guid{
    0x61, 0xDF, 0xE4, 0x8B, 0xCA, 0x93, 0xD2, 0x11, 0xAA, 0x0D, 0x00, 0xE0, 0x98, 0x03, 0x2B, 0x8C};
inline constexpr eventlog::efi_guid image_security_guid{
    0xCB, 0xB2, 0x19, 0xD7, 0x3A, 0x3D, 0x96, 0x45, 0xA3, 0xBC, 0xDA, 0xD0, 0x0E, 0x67, 0x65, 0x6F};
inline constexpr eventlog::efi_guid shim_lock_guid{0x50, 0xAB, 0x5D, 0x60, 0x46, 0xE0, 0x00, 0x43,
                                                   0xAB, 0xB6, 0x3D, 0xD8, 0x10, 0xDD, 0x8B, 0x23};

/// Returns whether `digest` is that of the PCR 7 event with which firmware records that Secure Boot
/// is on.
bool enables_verification(byte_view digest, crypto::hash_alg bank);

/// Returns whether `digest` is that of a PCR 7 event with which firmware or shim record that they
/// do not verify signatures.
bool disables_verification(byte_view digest, crypto::hash_alg bank);

} // namespace custos::attestation
