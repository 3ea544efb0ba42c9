#pragma once
// Verifies that a file system has kept what was written to it.

#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <span>
#include <string>

namespace custos::files {

/// Reads a synced file past the page cache where the kernel allows that. Fails with
/// errc::storage_failure unless its content is exactly these parts.
result<void> check_stored(const std::string& path, std::span<const byte_view> parts);

} // namespace custos::files
