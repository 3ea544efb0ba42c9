#pragma once
// A form of the AK certificate that fits into a LUKS2 header. Most of the certificate is the chain
// of the endorsement key, which the TPM also has, so the short form leaves that out. Layout: "CAC1"
// || SHA-256 of the certificate || length(2) || the bytes before the chain || the bytes after it.
// Pure.

#include "adapters/tpm/host_tpm.hpp"

namespace custos::host {

/// Returns the short form. Returns the input if it has no chain, or is not an AK certificate in
/// DER.
bytes shorten_ak_certificate(const bytes& certificate);

bool is_short_ak_certificate(byte_view stored);

/// Rebuilds the certificate from its short form. Returns nullopt if the form is damaged, or if the
/// certificate was issued for other credentials than these.
std::optional<bytes> restore_ak_certificate(byte_view stored, const tpm::ek_credentials& ek);

} // namespace custos::host
