#include "adapters/crypto/crl_summary.hpp"
#include "adapters/crypto/internal.hpp"
#include "adapters/crypto/x509_path.hpp"

#include <algorithm>
#include <array>
#include <openssl/objects.h>

namespace custos::crypto {

using namespace internal;

namespace {

using issuing_point_ptr = std::unique_ptr<ISSUING_DIST_POINT, deleter<ISSUING_DIST_POINT_free>>;
using distribution_points_ptr = std::unique_ptr<CRL_DIST_POINTS, deleter<CRL_DIST_POINTS_free>>;

/// A certificate and whoever issued it.
struct link {
  const certificate& cert;
  const certificate& issuer;
};

bool issued_by(const certificate_revocation_list& list, const certificate& issuer) {
  return match_issuer(list, issuer) == crl_issuer_match::issued;
}

std::uint32_t hash_of_name(const X509_NAME* name) {
  // OpenSSL hashes the canonical form, which X509_NAME_cmp compares.
  return static_cast<std::uint32_t>(X509_NAME_hash_ex(name, nullptr, nullptr, nullptr));
}

bool strong(const certificate_revocation_list& list, bool allow_sha1) {
  int md = NID_undef;
  int pk = NID_undef;
  if (OBJ_find_sigid_algs(X509_CRL_get_signature_nid(list.handle()), &md, &pk) != 1)
    return false;
  switch (md) {
  case NID_sha256:
  case NID_sha384:
  case NID_sha512:
    return true;
  case NID_sha1:
    return allow_sha1;
  default:
    return md == NID_undef && (pk == NID_rsassaPss || pk == NID_ED25519 || pk == NID_ED448);
  }
}

bool share_a_name(const GENERAL_NAMES* a, const GENERAL_NAMES* b) {
  for (int i = 0; i < sk_GENERAL_NAME_num(a); ++i)
    for (int j = 0; j < sk_GENERAL_NAME_num(b); ++j)
      if (GENERAL_NAME_cmp(sk_GENERAL_NAME_value(a, i), sk_GENERAL_NAME_value(b, j)) == 0)
        return true;
  return false;
}

distribution_points_ptr points_of(const certificate& cert) {
  return distribution_points_ptr(static_cast<CRL_DIST_POINTS*>(
      X509_get_ext_d2i(cert.handle(), NID_crl_distribution_points, nullptr, nullptr)));
}

/// Does the certificate say that the issuer of this list may revoke it (RFC 5280, 4.2.1.13,
/// cRLIssuer)? Its own issuer appoints nobody else.
bool names_issuer_of(const certificate_revocation_list& list, const certificate& cert) {
  const auto points = points_of(cert);
  for (int i = 0; points && i < sk_DIST_POINT_num(points.get()); ++i) {
    const GENERAL_NAMES* const names = sk_DIST_POINT_value(points.get(), i)->CRLissuer;
    for (int j = 0; j < sk_GENERAL_NAME_num(names); ++j) {
      const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names, j);
      if (name->type == GEN_DIRNAME &&
          X509_NAME_cmp(name->d.directoryName, X509_CRL_get_issuer(list.handle())) == 0)
        return true;
    }
  }
  return false;
}

/// Does the certificate say that it is revoked at this very distribution point?
bool points_to(const certificate& cert, const DIST_POINT_NAME& point) {
  constexpr int full_name = 0;
  const auto own = points_of(cert);
  for (int i = 0; own && i < sk_DIST_POINT_num(own.get()); ++i) {
    const DIST_POINT* const one = sk_DIST_POINT_value(own.get(), i);
    if (one->distpoint != nullptr && one->distpoint->type == full_name && point.type == full_name &&
        share_a_name(one->distpoint->name.fullname, point.name.fullname))
      return true;
  }
  return false;
}

/// `critical` stays -1 if there is none, and is -2 if there are several.
issuing_point_ptr scope_of(const certificate_revocation_list& list, int& critical) {
  critical = -1;
  return issuing_point_ptr(static_cast<ISSUING_DIST_POINT*>(
      X509_CRL_get_ext_d2i(list.handle(), NID_issuing_distribution_point, &critical, nullptr)));
}

bool is_indirect(const certificate_revocation_list& list) {
  int critical = 0;
  const auto scope = scope_of(list, critical);
  return scope && scope->indirectCRL > 0;
}

bool has_unknown_critical_extension(const certificate_revocation_list& list) {
  for (int i = 0; i < X509_CRL_get_ext_count(list.handle()); ++i) {
    X509_EXTENSION* const extension = X509_CRL_get_ext(list.handle(), i);
    if (X509_EXTENSION_get_critical(extension) == 0)
      continue;
    const int nid = OBJ_obj2nid(X509_EXTENSION_get_object(extension));
    if (nid != NID_issuing_distribution_point && nid != NID_authority_key_identifier)
      return true; // a delta, for one
  }
  return false;
}

/// RFC 5280, 5.2: is the list complete for this certificate? What is critical and not known here
/// may say that it is not.
bool complete_for(const certificate_revocation_list& list, const certificate& cert) {
  if (has_unknown_critical_extension(list))
    return false;
  int critical = 0;
  const auto scope = scope_of(list, critical);
  if (!scope)
    return critical == -1;
  const bool is_ca = cert.is_ca();
  if (scope->onlyattr > 0 || scope->onlysomereasons != nullptr || (scope->onlyuser > 0 && is_ca) ||
      (scope->onlyCA > 0 && !is_ca) || (scope->indirectCRL > 0 && !names_issuer_of(list, cert)))
    return false;
  return scope->distpoint == nullptr || points_to(cert, *scope->distpoint);
}

bool current(const certificate_revocation_list& list, unix_seconds now) {
  return list.last_update() <= now && now < list.next_update();
}

/// Who may have signed an indirect list for the certificates of one path: whoever leads to the same
/// anchor (RFC 5280, 6.3.3 (f)). Two makers may give CAs one name; neither speaks for the other.
class authorities {
public:
  authorities(std::span<const certificate> path, const revocation_options& options)
      : pools_{path, options.anchors, options.intermediates} {}

  /// An indirect list, by an issuer that the certificate names.
  [[nodiscard]] bool speak_for(const certificate& cert,
                               const certificate_revocation_list& list) const {
    return is_indirect(list) && names_issuer_of(list, cert) &&
           find([&](const certificate& c) {
             // RFC 5280, 4.2.1.3: here the key usage must be there and say so.
             return (X509_get_extension_flags(c.handle()) & EXFLAG_KUSAGE) != 0 &&
                    issued_by(list, c) && shares_the_anchor(c);
           }) != nullptr;
  }

private:
  static constexpr std::size_t steps_max = 8;
  static constexpr int signature_bits_least = 63; // SHA-1; MD5 has 39

  template <class Fits>
  [[nodiscard]] const certificate* find(const Fits& fits) const {
    for (const auto& pool : pools_)
      for (const auto& c : pool)
        if (c && fits(c))
          return &c;
    return nullptr;
  }

  static bool issued(const certificate& issuer, const certificate& cert) {
    int bits = 0;
    return X509_check_issued(issuer.handle(), cert.handle()) == X509_V_OK && issuer.is_ca() &&
           X509_get_signature_info(cert.handle(), nullptr, nullptr, &bits, nullptr) == 1 &&
           bits >= signature_bits_least &&
           X509_verify(cert.handle(), X509_get0_pubkey(issuer.handle())) == 1;
  }

  /// A certificate and those above it, beyond the anchor too, as far as they are known.
  [[nodiscard]] std::vector<const certificate*> upwards(const certificate& from) const {
    std::vector<const certificate*> out{&from};
    while (out.size() < steps_max) {
      const auto* const next = find([&](const certificate& c) { return issued(c, *out.back()); });
      if (next == nullptr || next->der() == out.back()->der())
        break;
      out.push_back(next);
    }
    return out;
  }

  [[nodiscard]] bool shares_the_anchor(const certificate& c) const {
    const auto& path = pools_.front();
    const auto above = upwards(path.back());
    for (const auto* const one : upwards(c)) {
      const auto same = [one](const certificate& other) { return other.der() == one->der(); };
      if (std::any_of(path.begin() + 1, path.end(), same) ||
          std::any_of(above.begin(), above.end(), [&](const auto* other) { return same(*other); }))
        return true;
    }
    return false;
  }

  std::array<std::span<const certificate>, 3> pools_;
};

error revocation_error(const certificate& cert, const char* what) {
  return make_error(errc::crypto_failure, "certificate chain: the certificate " +
                                              cert.serial_hex() + " (subject " + cert.subject() +
                                              ", issuer " + cert.issuer() + ") " + what);
}

result<void> check_link(const link& l, std::span<const certificate_revocation_list> lists,
                        const authorities& others, const revocation_options& options) {
  bool covered = false;
  bool known = false;
  for (const auto& list : lists) {
    const bool revoked = list && lists_certificate(list, l.cert);
    if ((!revoked && !options.require_current) ||
        !(issued_by(list, l.issuer) || (list && others.speak_for(l.cert, list))))
      continue;
    if (revoked)
      return revocation_error(l.cert, "was revoked");
    known = true;
    covered = covered || (current(list, options.now) && strong(list, options.allow_sha1) &&
                          complete_for(list, l.cert));
  }
  ERR_clear_error();
  if (!options.require_current || covered)
    return {};
  return revocation_error(l.cert, known
                                      ? "is covered by no CRL that is current, complete for it and "
                                        "signed with SHA-256 or better"
                                      : "comes from an issuer of which no CRL is configured");
}

} // namespace

crl_issuer_match match_issuer(const certificate_revocation_list& list, const certificate& issuer) {
  if (!list || X509_NAME_cmp(X509_CRL_get_issuer(list.handle()),
                             X509_get_subject_name(issuer.handle())) != 0)
    return crl_issuer_match::other_name;
  const bool holds = X509_CRL_verify(list.handle(), X509_get0_pubkey(issuer.handle())) == 1;
  ERR_clear_error();
  if (!holds)
    return crl_issuer_match::other_key;
  // No key usage at all restricts nothing (RFC 5280, 4.2.1.3).
  return (X509_get_key_usage(issuer.handle()) & KU_CRL_SIGN) == 0 ? crl_issuer_match::no_crl_sign
                                                                  : crl_issuer_match::issued;
}

/// By issuer and serial number: entries of an indirect list say whose certificates they are
/// (RFC 5280, 5.3.3).
bool lists_certificate(const certificate_revocation_list& list, const certificate& cert) {
  X509_REVOKED* entry = nullptr;
  // 2 is an entry of a delta that takes a hold back (RFC 5280, 5.3.1, removeFromCRL).
  return X509_CRL_get0_by_cert(list.handle(), &entry, cert.handle()) == 1;
}

std::uint32_t issuer_name_hash(const certificate& cert) {
  return hash_of_name(X509_get_issuer_name(cert.handle()));
}

crl_summary summarize(const certificate_revocation_list& list) {
  crl_summary out;
  out.issuer = hash_of_name(X509_CRL_get_issuer(list.handle()));
  out.indirect = is_indirect(list);
  out.complete = list.scope().empty() && !has_unknown_critical_extension(list);
  out.strong = strong(list, false);
  out.strong_if_sha1_allowed = strong(list, true);
  out.last_update = list.last_update();
  out.next_update = list.next_update();
  const STACK_OF(X509_REVOKED)* const entries = X509_CRL_get_REVOKED(list.handle());
  for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i)
    out.serials.push_back(
        hex(octets_of(X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i)))));
  ERR_clear_error();
  return out;
}

result<void> check_revocation(std::span<const certificate> path,
                              std::span<const certificate_revocation_list> lists,
                              const revocation_options& options) {
  const authorities others(path, options);
  for (std::size_t i = 0; i + 1 < path.size(); ++i)
    CUSTOS_CHECK(check_link({path[i], path[i + 1]}, lists, others, options));
  return {};
}

} // namespace custos::crypto
