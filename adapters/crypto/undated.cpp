#include "adapters/crypto/undated.hpp"

#include "adapters/crypto/internal.hpp"

namespace custos::crypto {

namespace {

/// Earlier releases gave their anchors 3,650 days, and let them begin five minutes early.
bool has_ten_year_mark(X509* one) {
  constexpr int life_days = 3650;
  constexpr int early_s = 300;
  int days = 0;
  int seconds = 0;
  return one != nullptr &&
         ASN1_TIME_diff(&days, &seconds, X509_get0_notBefore(one), X509_get0_notAfter(one)) == 1 &&
         days == life_days && seconds == early_s && X509_self_signed(one, 0) == 1;
}

} // namespace

bool is_ten_year_anchor(const certificate& one) {
  return has_ten_year_mark(one.handle());
}

int ignore_anchor_dates(int ok, x509_store_ctx_st* context) {
  const int fault = X509_STORE_CTX_get_error(context);
  const bool is_date =
      fault == X509_V_ERR_CERT_HAS_EXPIRED || fault == X509_V_ERR_CERT_NOT_YET_VALID;
  if (ok != 0 || !is_date || !has_ten_year_mark(X509_STORE_CTX_get_current_cert(context)))
    return ok;
  X509_STORE_CTX_set_error(context, X509_V_OK);
  return 1;
}

} // namespace custos::crypto
