#pragma once
// The forms in which a host sends its evidence, shortest first. A node that needs more, or is of a
// release without that form, answers 404 and leaves the ticket alone: the next longer one follows
// with the same quote. Pure.

#include "adapters/crypto/crypto.hpp"
#include "messages/attestation.hpp"
#include "messages/error.hpp"

#include <optional>
#include <string>

namespace custos::host {

enum class evidence_form : std::uint8_t { renewal, by_digest, whole };

/// Nothing behind `whole`.
std::optional<evidence_form> longer_than(evidence_form form);
/// Where it is sent with POST.
const char* path_of(evidence_form form);
result<std::string> body_of(const evidence& e, evidence_form form);

/// Chooses the form to begin with, by what was granted last.
class form_chooser {
public:
  [[nodiscard]] evidence_form shortest_for(const evidence& e) const;
  void granted(const evidence& e, evidence_form form);

private:
  /// Of what a renewal leaves out; nothing: the last grant was not for a short form.
  std::optional<crypto::sha256_digest> renewable_;
};

} // namespace custos::host
