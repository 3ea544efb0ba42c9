#pragma once
// Certificates that are valid at every date. Custos ends a credential by withdrawing it, so that
// neither the years nor a wrong clock can stop a site (docs/decisions/0052).

#include "adapters/crypto/x509.hpp"

struct x509_store_ctx_st;

namespace custos::crypto {

/// The last second of the year 9999, which means "no expiry" (RFC 5280, 4.1.2.5).
inline constexpr unix_seconds no_expiry = 253402300799;

/// Returns a request for a certificate that is valid from 1970 on, and never expires.
inline certificate_request undated_request() {
  certificate_request out;
  out.not_after = no_expiry;
  return out;
}

/// Returns whether the certificate never expires.
inline bool is_undated(const certificate& one) {
  return one.not_after() == no_expiry;
}

/// Returns an undated certificate with the same key, names and extensions, and a new serial number.
/// `issuer_key` must have signed the original. Fails only if OpenSSL does.
result<certificate> undated_copy(const certificate& original, const key& issuer_key);

/// Returns whether this is a self-signed certificate to which an earlier release gave ten years.
/// Its copies are in places that an upgrade cannot reach, so its dates are ignored.
bool is_ten_year_anchor(const certificate& one);

/// Returns the time from which Custos refuses the certificate.
inline unix_seconds expiry_of(const certificate& one) {
  return is_ten_year_anchor(one) ? no_expiry : one.not_after();
}

/// Serves as OpenSSL's verify callback. It returns `ok`, except that it returns 1 if the only fault
/// is the date of a ten-year anchor.
int ignore_anchor_dates(int ok, x509_store_ctx_st* context);

} // namespace custos::crypto
