#pragma once
// Judges single entries of an IMA list against an image's policy. Pure.
// Errors have check "ima-log" and the entry's number in the whole list.

#include "actors/attestation/ima/ima_index.hpp"
#include "adapters/ima/ima.hpp"

#include <cstdint>

namespace custos::attestation {

/// How an entry is accounted for.
enum class accounted : std::uint8_t { by_list = 1, by_signature, by_ignored_path, as_violation };

/// Looks into the index and never outlives it.
class ima_judge {
public:
  ima_judge(const ima_index& index, bool allow_sha1) : index_(index), allow_sha1_(allow_sha1) {}

  /// Everything but boot aggregates.
  [[nodiscard]] result<accounted> account(const ima::entry& e) const;
  /// The algorithm of the entry's digest, if it is good enough to decide.
  [[nodiscard]] result<crypto::hash_alg> strong(const ima::entry& e) const;

private:
  [[nodiscard]] result<accounted> buffer(const ima::entry& e) const;
  [[nodiscard]] result<accounted> file(const ima::entry& e) const;
  [[nodiscard]] result<accounted> signature(const ima::entry& e, crypto::hash_alg alg) const;
  [[nodiscard]] std::string unlisted(const ima::entry& e) const;

  const ima_index& index_;
  bool allow_sha1_;
};

/// A refusal by check 17 because of one entry; `what` goes on behind its path.
error refuse_entry(const ima::entry& e, const std::string& what);

} // namespace custos::attestation
