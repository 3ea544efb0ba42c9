#pragma once
// Reads consecutive records in bulk, so that they can be sent to another machine. The functions
// block, and the log may be written meanwhile.

#include "actors/audit/chain.hpp"

#include <filesystem>

namespace custos::audit {

/// A run has at most this many bytes.
inline constexpr std::size_t run_bytes_max = 1U << 20U;

/// Records with consecutive numbers. The hashes of the first and the last one have been verified.
struct record_run {
  std::string text; ///< The lines as they are stored, each with its line feed.
  chain_link first;
  chain_head last;
};

/// Returns the next records after number `after`, up to number `through`. The run begins later if
/// records were archived or are damaged. Fails with errc::not_found if no such record is left.
result<record_run> read_run(const std::filesystem::path& directory, std::uint64_t after,
                            std::uint64_t through);

/// Returns true if the log has this record, or begins directly after it.
result<bool> passes_through(const std::filesystem::path& directory, const chain_head& head,
                            std::uint64_t through);

} // namespace custos::audit
