#include "actors/attestation/ima/ima_judge.hpp"

#include "adapters/ima/signature.hpp"
#include "adapters/octets/octets.hpp"

namespace custos::attestation {

namespace {

using crypto::hash_alg;

std::string digest_text(const ima::entry& e) {
  return std::string(e.algorithm) + ":" + crypto::hex(e.digest);
}

std::string key_text(std::uint32_t id) {
  return crypto::hex(encode_number<4>(id));
}

} // namespace

error refuse_entry(const ima::entry& e, const std::string& what) {
  return ima::entry_error(e, errc::attestation_failed, ima::printable(e.path) + " " + what);
}

result<accounted> ima_judge::account(const ima::entry& e) const {
  // That there was one is measured, its path is not: a host that hides what was changed would name
  // a path that is ignored. So no path excuses it.
  if (e.violation) {
    if (index_.notes_violations())
      return accounted::as_violation;
    return refuse_entry(e, "was changed while it was measured (violation); the path of a violation "
                           "is not measured, any file may be behind it");
  }
  if (e.kind == ima::template_kind::ima && !allow_sha1_)
    return refuse_entry(e, "is measured with the template ima, which knows no better than SHA-1");
  return e.kind == ima::template_kind::ima_buf ? buffer(e) : file(e);
}

result<hash_alg> ima_judge::strong(const ima::entry& e) const {
  const auto alg = e.hash();
  if (!alg)
    return refuse_entry(e, "has a digest of " + std::string(e.algorithm) +
                               "; expected sha256, sha384 or sha512");
  if (*alg == hash_alg::sha1 && !allow_sha1_)
    return refuse_entry(e, "has a SHA-1 digest, which is not allowed");
  return *alg;
}

result<accounted> ima_judge::buffer(const ima::entry& e) const {
  CUSTOS_CHECK(strong(e));
  if (index_.lists_buffer(e.path, e.digest))
    return accounted::by_list;
  return refuse_entry(e, "is a buffer with the digest " + digest_text(e) +
                             ", which the image does not list");
}

result<accounted> ima_judge::file(const ima::entry& e) const {
  if (index_.ignores_file(e.path))
    return accounted::by_ignored_path;
  CUSTOS_TRY(const auto alg, strong(e));
  if (index_.lists_file(e.path, e.digest))
    return accounted::by_list;
  if (!e.signature.empty())
    return signature(e, alg);
  return refuse_entry(e,
                      unlisted(e) + (e.appended_signature ? "; appended signatures are not judged"
                                                          : ", and no signature"));
}

result<accounted> ima_judge::signature(const ima::entry& e, hash_alg alg) const {
  const auto parsed = ima::parse_signature(e.signature);
  if (!parsed)
    return refuse_entry(e, unlisted(e) + "; " + parsed.failure().message);
  const auto by = "; its signature, by key " + key_text(parsed->key_id) + ", ";
  if (parsed->alg != alg || e.verity)
    return refuse_entry(e, unlisted(e) + by + "is over another kind of digest");
  if (!index_.has_signer(parsed->key_id))
    return refuse_entry(e, unlisted(e) + by + "is of none of the image's signers");
  if (!index_.signed_by(parsed->key_id, alg, e.digest, parsed->octets))
    return refuse_entry(e, unlisted(e) + by + "does not verify");
  return accounted::by_signature;
}

std::string ima_judge::unlisted(const ima::entry& e) const {
  return "has the digest " + digest_text(e) +
         (index_.knows_file(e.path) ? ", which is none of those the image lists for it"
                                    : ", and the image does not list the file");
}

} // namespace custos::attestation
