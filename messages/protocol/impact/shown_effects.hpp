#pragma once
// Ties a person's consent to the sentences that this person has read (docs/decisions/0056).

#include "adapters/crypto/crypto.hpp"
#include "messages/protocol/document.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::protocol {

/// Limits `Custos-Confirm: yes` to the sentences whose ids it lists, separated by commas.
inline constexpr const char* shown_header = "Custos-Shown";

/// Returns the first 16 hex digits of the SHA-256 digest of one line of a refusal.
inline std::string id_of_sentence(std::string_view sentence) {
  constexpr std::size_t id_digits = 16;
  return crypto::hex(crypto::sha256(as_bytes(sentence))).substr(0, id_digits);
}

/// The members that the coordinator's preview has in addition to those of change_impact.
struct previewed_consent {
  /// This is missing if the coordinator could not tell, or is of an earlier release.
  std::optional<bool> needs_consent;
  /// These sentences name the effects that need consent even if no known host loses a key.
  std::vector<std::string> effects;
};
BOOST_DESCRIBE_STRUCT(previewed_consent, (), (needs_consent, effects))

} // namespace custos::protocol
