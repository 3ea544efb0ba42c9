#pragma once
// Audit records in words. Every result has passed text::printable(). Pure.

#include "actors/audit/changes/logged_change.hpp"

namespace custos::audit {

/// Returns an object of the configuration as people name it: "provider disk".
std::string spoken_object(std::string_view object);
/// Returns the changed members: "images: any -> web". It is empty if there are none.
std::string spoken_members(const config_change& details);

/// Returns "alice approved web-1: kernel 6.1.0-1 -> 6.1.0-3", without a full stop.
std::string sentence_of(const logged_change& change);
/// Does the same for any record, such as a refusal or a released key. `change` must be the result
/// of change_of() for it.
std::string sentence_of(const logged_change& change, const audit_record& record);

/// Returns the id of the key in the detail of a `key.*` record, or an empty text.
std::string key_id_in(std::string_view detail);

/// Returns remarks in parentheses about a claimed name and an unknown outcome, each after a space.
std::string caveats_of(const logged_change& change);

} // namespace custos::audit
