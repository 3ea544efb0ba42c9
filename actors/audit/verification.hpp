#pragma once
// Whether a log, or a piece of one, is whole: the chain, and the checkpoints in it. Line by line,
// so that it does not matter where they come from; and of files.

#include "actors/audit/checkpoint.hpp"

#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace custos::audit {

/// Records without a checkpoint behind them in a log that signs; each thousand gets one, and each
/// group of records that are written at once may come before it.
inline constexpr std::uint64_t unsigned_records_max = 8192;

/// What is asked of a log beside an unbroken chain.
struct verify_demands {
  bool checkpoints = false; ///< the log signs, and whoever signs is the same throughout
  std::vector<crypto::certificate> anchors; ///< issuers of signers' certificates; none: not judged
  std::optional<checkpoint> known; ///< kept elsewhere: the record it is about must be there
};

/// What was found in order.
struct chain_summary {
  std::uint64_t lines = 0;
  chain_head before; ///< where the chain stood before the first line
  chain_head last;
  std::uint64_t checkpoints = 0;
  std::optional<checkpoint> newest; ///< records behind the one it is in are not signed yet
  std::uint64_t unvouched = 0;      ///< The records that a server found unsigned at a start.
};

class verification {
public:
  /// `before`: where the chain must have stood; empty for whatever the first line says.
  explicit verification(std::optional<chain_head> before = {}, verify_demands demands = {});
  /// The next line, without line feed. Error: corrupted; nothing may follow then.
  result<void> follow(std::string_view line);
  /// Nothing follows. Error: corrupted, when something is missing.
  [[nodiscard]] result<chain_summary> end() const;
  [[nodiscard]] std::uint64_t lines() const { return found_.lines; }

private:
  result<void> follow_checkpoint(std::string_view line);
  [[nodiscard]] result<void> compare_known(const chain_head& with) const;

  std::optional<chain_head> before_;
  verify_demands demands_;
  chain_summary found_;
  std::uint64_t signed_through_ = 0;
};

/// Files that follow each other, as one chain. Errors: corrupted (the message names file and line,
/// from 1), not_found, storage_failure.
result<chain_summary> verify_files(std::span<const std::filesystem::path> files,
                                   verification check = verification());
/// Files and directories that hold one log between them, as its archive and what is still written,
/// as one chain that starts with the first record that is there. In any order; a file may be in the
/// archive and in its old place.
result<chain_summary> verify_log(const std::vector<std::filesystem::path>& parts,
                                 verify_demands demands = {});

} // namespace custos::audit
