#pragma once
// Reads from a message what earlier releases sent only as words. No other code may do so. The words
// here are those of the earlier releases, so do not change them when a message is reworded.

#include "messages/error.hpp"

#include <string_view>

namespace custos {

/// Returns `e` with the cause and facts that its code, check and message show, or with cause::none.
error with_cause_in_words(error e);

/// Returns whether a node's explanation of a host's access means that its last attestation failed.
bool words_show_failed_attestation(std::string_view message);

/// Returns whether a coordinator has refused a change of an image for a member that it does not
/// know.
bool words_show_unknown_image_member(std::string_view message);

/// Returns whether a provider's rotation problem means that the rotation waits for a backup.
bool words_show_awaited_backup(std::string_view message);

} // namespace custos
