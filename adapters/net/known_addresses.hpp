#pragma once
// The addresses that names had, for a machine that must start while its name servers are down. The
// table belongs to the process, and all functions are thread-safe.

#include <string>
#include <vector>

namespace custos::net {

/// Returns the first few addresses that the last successful look-up of a name has found, sorted.
/// Only names that were passed to watch_name() are remembered.
std::vector<std::string> known_addresses(const std::string& host);
void watch_name(const std::string& host);

/// Lets look-ups of a name return these addresses when the name servers give none.
void set_fallback_addresses(const std::string& host, const std::vector<std::string>& texts);

} // namespace custos::net
