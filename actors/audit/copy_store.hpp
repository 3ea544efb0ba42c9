#pragma once
// Keeps copies of the audit logs of other machines. Each copy is a directory DIR/LOG/NUMBER with
// the same files as a log, so `custos audit` can read, verify and archive it offline. The store
// never changes or deletes a record; only retention.hpp does. It is thread-safe, and its functions
// block.

#include "actors/audit/audit_log.hpp"
#include "actors/audit/copies.hpp"
#include "actors/audit/reading.hpp"

#include <map>
#include <mutex>

namespace custos::audit {

/// Copies leave this much of the disk free, or a quarter of a small disk. Otherwise they could take
/// the space that the node's own log needs for releasing keys.
inline constexpr std::uint64_t copy_reserve_bytes_max = 8ULL << 30U;

struct copy_limits {
  std::uint64_t file_bytes_max = log_limits().file_bytes_max;
  std::uint64_t reserve_bytes_max = copy_reserve_bytes_max;
  std::uint64_t reserve_divisor = 4; ///< The reserve is at most the disk's size divided by this.
  std::size_t copies_max = copies_per_log_max;
};

class copy_store {
public:
  /// Touches no file, so that a damaged copy cannot keep a node from starting.
  explicit copy_store(std::filesystem::path directory, copy_limits limits = {})
      : directory_(std::move(directory)), limits_(limits) {}

  /// Returns the copies of one log, or of all logs if `log` is empty.
  result<std::vector<copy_summary>> list(const std::string& log = {});

  /// Appends lines to a copy, up to the first one that breaks the chain, and syncs them. The copy
  /// is created if it has the next free number, unless the sender `continues` one that it believes
  /// to exist. Fails with errc::revision_conflict if the first line does not continue the copy, and
  /// with errc::storage_failure if only the reserve is free.
  result<copy_summary> append(const std::string& log, std::uint32_t copy, std::string_view lines,
                              bool continues = false);

  result<record_page> read(const std::string& log, std::uint32_t copy, const record_query& query);

private:
  struct kept_copy {
    copy_summary summary;
    std::optional<audit_log> files; ///< Only recently written copies are open.
  };
  using copies_of_log = std::map<std::uint32_t, kept_copy>;

  [[nodiscard]] std::filesystem::path directory_of(const std::string& log,
                                                   std::uint32_t copy) const;
  [[nodiscard]] result<std::vector<std::string>> log_names() const;
  result<void> scan(const std::string& log);
  result<void> open(kept_copy& kept);
  result<kept_copy*> find_or_create(const std::string& log, std::uint32_t copy, bool must_exist);
  [[nodiscard]] result<void> check_free_space() const;

  const std::filesystem::path directory_;
  const copy_limits limits_;
  std::mutex mutex_; ///< Guards `logs_` and all writing.
  std::map<std::string, copies_of_log> logs_;
};

} // namespace custos::audit
