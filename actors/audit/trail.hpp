#pragma once
// Puts the logs of a site together from the originals and the copies that can be reached, and finds
// what is missing. Pieces are joined only where their hashes agree.

#include "actors/audit/reading.hpp"

namespace custos::audit {

using page_reader = std::function<result<record_page>(const record_query&)>;

/// An original log or a copy, with the numbers of its first and last record.
struct log_piece {
  /// The name of the log. The coordinator's original is named by coordinator_log_prefix alone.
  std::string log;
  std::string keeper; ///< The node that has this copy. It is empty for an original.
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  page_reader read;
};

/// One unbroken chain. A node that was replaced has several.
struct trail {
  std::string log;               ///< The name for people; see shown_name().
  std::vector<log_piece> pieces; ///< They are in order, and do not overlap.
  bool has_original = false;
  std::vector<log_piece> other_copies = {}; ///< The copies that `pieces` lacks or cuts short.

  [[nodiscard]] std::uint64_t first() const { return pieces.front().first; }
  [[nodiscard]] std::uint64_t last() const { return pieces.back().last; }
  /// Reads as from one log. The last piece may have grown since the trail was assembled.
  [[nodiscard]] result<record_page> read(const record_query& query) const;
};

enum class gap_kind : std::uint8_t {
  beginning,   ///< The oldest records are not there, as after archiving.
  end,         ///< Only copies are left, so the newest records may be missing.
  unreachable, ///< A log or a copy cannot be read.
  broken,      ///< Records in the middle are missing, or the original contradicts a copy.
};
std::string_view to_string(gap_kind kind);

struct trail_gap {
  std::string log;
  gap_kind kind = gap_kind::beginning;
  std::string message;
  /// For a missing beginning or end, the time of the record next to the gap, if that is known.
  std::string time = {};
};

struct site_trails {
  std::vector<trail> trails; ///< They are sorted by name, and a log's current chain comes last.
  std::vector<trail_gap> gaps;
};

/// Returns "coordinator" for the coordinator's original, and any other name unchanged.
std::string shown_name(const std::string& log);

/// The copies must have been listed before the originals were, because an original that ends before
/// its copy counts as cut off. A piece that cannot be read becomes a gap.
site_trails assemble_trails(std::vector<log_piece> pieces);

} // namespace custos::audit
