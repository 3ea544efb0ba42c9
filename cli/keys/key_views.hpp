#pragma once
// Shows entries of the register of keys as text. It is pure, apart from the time zone.

#include "messages/protocol/key_listing.hpp"

#include <cstdint>
#include <set>
#include <string>

namespace custos::cli {

using key_rows = std::vector<protocol::key_row>;

/// The table shows this many digits of an id, and every command accepts them.
inline constexpr std::size_t shown_key_id_digits = 12;

/// Returns a table with one line for each entry. `now` is in unix seconds.
std::string key_table(const key_rows& entries, std::int64_t now);
/// Describes one key. `entries` has one entry for each host, and must not be empty.
std::string key_description(const key_rows& entries, std::int64_t now);
/// Returns the owners that the ciphertexts of these entries name.
std::set<std::string> owners_of_key(const key_rows& entries);
/// Returns what an entry's key opens, such as "disk /dev/vdb". The text is printable.
std::string opened_by_key(const protocol::key_row& entry);

} // namespace custos::cli
