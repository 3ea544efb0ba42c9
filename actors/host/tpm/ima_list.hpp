#pragma once
// The kernel's IMA list, read in parts: it may be far longer than one piece of evidence, or than
// what the agent should hold in memory. Only whole entries are given. Thread rule: one thread.

#include "adapters/files/descriptor.hpp"
#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <filesystem>

namespace custos::host {

/// Longest list that is sent; a server that runs for a year measures less.
inline constexpr std::uint64_t ima_list_bytes_max = 512ULL << 20U;

struct ima_part {
  bytes log;               ///< whole entries
  std::uint64_t first = 0; ///< how many come before them
  bool more = false;       ///< the list goes on behind them
};

/// Returns a number that changes when the list in this file grows, without reading the list. It is
/// 0 if there is no list.
std::uint64_t growth_of_ima_list(const std::filesystem::path& file);

/// Returns whether the list in this file shows that the initramfs has begun to measure software.
bool measures_software(const std::filesystem::path& file);

class ima_list {
public:
  /// `file`: binary or ASCII; may be empty.
  explicit ima_list(std::filesystem::path file) : path_(std::move(file)) {}

  /// No: this kernel measures no files.
  [[nodiscard]] bool exists() const;
  /// As many entries as fit into `bytes_max`, from entry `first` on, or from the list's start if it
  /// has not so many. What cannot be taken apart is given as it is: the node says what is wrong.
  /// Errors: errc::forbidden, errc::io_failure; errc::too_large beyond ima_list_bytes_max.
  result<ima_part> read(std::uint64_t first, std::size_t bytes_max);

private:
  struct place {
    std::uint64_t entries = 0; ///< before it
    std::uint64_t offset = 0;  ///< in the file
  };

  [[nodiscard]] error failed() const;
  result<void> open_at(place where);
  /// Reads until so many octets are ahead, or the list ends.
  result<void> fill(std::size_t octets);
  void pass(std::uint64_t entries, std::size_t octets);
  /// False: there are not so many entries.
  result<bool> skip_to(std::uint64_t first);

  std::filesystem::path path_;
  files::descriptor file_; ///< open while a list is read in parts
  place at_;               ///< where `ahead_` begins
  bytes ahead_;            ///< read and not given yet
  place last_;             ///< where the last part began
};

} // namespace custos::host
