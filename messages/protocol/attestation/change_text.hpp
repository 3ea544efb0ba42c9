#pragma once
// The `change` of a refused boot has two parts: a description for people, and a digest that
// decisions compare (actors/attestation/explain/change_digest.hpp). They share one string so that a
// client which sends the `change` that it has read back with an approval always sends the digest
// too. Pure.

#include <cstddef>
#include <string>
#include <string_view>

namespace custos::attestation {

/// The length of a change digest in hex digits.
inline constexpr std::size_t change_digest_digits = 32;

struct change_parts {
  std::string_view description;
  std::string_view digest; ///< Empty if the text has none.
};

/// Returns "DESCRIPTION [digest HEX]".
std::string join_change(const change_parts& parts);

/// Splits a text that join_change() made. Any other text is returned as the description.
change_parts split_change(std::string_view change);

struct change_lists {
  std::string_view changed, unchanged;
};

/// Splits a description into what has changed and what has not.
change_lists lists_in(std::string_view description);

} // namespace custos::attestation
