#pragma once
// Finds the code in a Debian package, without writing anything to a disk. It is thread-safe.

#include "messages/error.hpp"
#include "messages/software.hpp"

#include <atomic>

namespace custos::archive {

struct deb_limits {
  std::uint64_t unpacked_bytes_max = std::uint64_t{8} << 30U;
  std::size_t entries_max = 1000000;
  std::size_t module_bytes_max = 256U << 20U; ///< The size of one compressed kernel module.
  const std::atomic<bool>* is_cancelled = nullptr;
};

struct deb_contents {
  std::string control;
  /// The digests of ELF files, scripts, executable files, maintainer scripts, and of kernel modules
  /// both compressed and plain.
  std::vector<code_digest> code;
  std::vector<std::string> paths; ///< The paths at which that code is installed.
};

/// Reads the package in an open file, from its current position. Fails with errc::malformed,
/// errc::too_large or errc::cancelled.
result<deb_contents> read_deb(int file, const deb_limits& limits = {});

} // namespace custos::archive
