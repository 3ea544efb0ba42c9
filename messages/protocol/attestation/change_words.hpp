#pragma once
// The only place that puts the change of a boot (messages/boot_change.hpp) into words. Pure.
//
// Earlier releases read these phrases (earlier/change_sentence.hpp), so add to them but keep them.

#include "messages/boot_change.hpp"

#include <string>

namespace custos::attestation {

/// Returns a phrase such as "kernel 6.1.0-1 -> 6.1.0-2".
std::string phrase_of(const changed_part& changed);

/// Returns the phrases of all parts, after "image web -> lab" if the image changes.
std::string changed_in_words(const boot_change& change);

/// Returns a list such as "firmware, Secure Boot and boot loader", which may be empty.
std::string unchanged_in_words(const boot_change& change);

/// Returns both lists as one sentence, or an empty text if nothing has changed.
std::string sentence_of(const boot_change& change);

} // namespace custos::attestation
