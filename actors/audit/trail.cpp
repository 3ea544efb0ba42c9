#include "actors/audit/trail.hpp"

#include "actors/audit/copies.hpp"
#include "actors/audit/marks.hpp"
#include "actors/audit/retention.hpp"

#include <algorithm>
#include <array>

namespace custos::audit {

namespace {

/// A coordinator does not know under which name its log is copied, so the logs of all coordinators
/// are compared with each other.
std::string family_of(const std::string& log) {
  return log.starts_with(coordinator_log_prefix) ? std::string(coordinator_log_prefix) : log;
}

std::string place_of(const log_piece& piece) {
  return piece.keeper.empty() ? "the original" : "the copy on " + piece.keeper;
}

template <class Source>
result<std::string> line_at(const Source& from, std::uint64_t sequence) {
  record_query query;
  query.after = sequence - 1;
  query.limit = 1;
  CUSTOS_TRY(auto page, from.read(query));
  if (page.lines.empty() || sequence_of(page.lines.front()) != sequence)
    return corrupted("record " + std::to_string(sequence) + " is missing");
  return std::move(page.lines.front());
}

template <class Source>
result<chain_link> link_at(const Source& from, std::uint64_t sequence) {
  CUSTOS_TRY(const auto line, line_at(from, sequence));
  auto link = read_line(line);
  if (!link)
    return corrupted("record " + std::to_string(sequence) + ": " + link.failure().message);
  return link;
}

result<logged_record> record_at(const trail& chain, std::uint64_t sequence) {
  CUSTOS_TRY(const auto line, line_at(chain, sequence));
  return record_of(line);
}

/// Returns true if the trail has this record, or begins directly after it.
result<bool> trail_passes(const trail& chain, const chain_head& head) {
  if (head.sequence + 1 < chain.first())
    return false;
  const bool precedes = head.sequence < chain.first();
  CUSTOS_TRY(const auto link, link_at(chain, precedes ? chain.first() : head.sequence));
  return (precedes ? link.previous : link.head.hash) == head.hash;
}

/// Returns true if the chain covers the shortest retention, which may then have deleted its start.
bool may_be_pruned(const trail& later) {
  const auto time_at = [&later](std::uint64_t sequence) -> result<std::int64_t> {
    CUSTOS_TRY(const auto line, line_at(later, sequence));
    return time_of_line(line);
  };
  const auto first = time_at(later.first());
  const auto last = time_at(later.last());
  return first && last && *last - *first >= std::int64_t{keep_days_min - 1} * 24 * 3600;
}

/// Returns true if `earlier` is on a node that has since stopped getting this log, while the
/// original and the current copy agree. A keeper that has both ends of a gap shows that records
/// never arrived.
bool is_outdated_copy(const trail& earlier, const trail& chain) {
  return !earlier.has_original && chain.has_original && !chain.other_copies.empty() &&
         std::ranges::count(chain.other_copies, earlier.pieces.back().keeper, &log_piece::keeper) ==
             0;
}

/// Assembles the pieces of one family, which must be added in descending order of their last
/// record.
class trail_assembly {
public:
  explicit trail_assembly(std::vector<trail_gap>& gaps) : gaps_(gaps) {}

  void add(log_piece piece) {
    for (auto& chain : trails_) {
      const auto joined = join(chain, piece);
      if (!joined)
        add_failure(shown_name(piece.log), "comparing " + place_of(piece), joined.failure());
      else if (*joined)
        return;
    }
    const bool is_original = piece.keeper.empty();
    trails_.push_back({shown_name(piece.log), {}, is_original});
    trails_.back().pieces.push_back(std::move(piece));
  }

  std::vector<trail> finish() {
    for (auto one = trails_.begin(); one != trails_.end(); ++one) {
      check_beginning(*one);
      check_end(*one);
      for (auto other = trails_.begin(); other != one; ++other)
        if (const auto checked = check_fork(*one, *other); !checked)
          add_failure(one->log, "comparing two chains", checked.failure());
    }
    std::ranges::stable_sort(
        trails_, {}, [](const trail& one) { return std::pair(one.has_original, one.last()); });
    return std::move(trails_);
  }

private:
  void add_failure(const std::string& log, const std::string& doing, const error& why) {
    gaps_.push_back({log, why.code == errc::corrupted ? gap_kind::broken : gap_kind::unreachable,
                     doing + " failed: " + why.message});
  }

  result<bool> join(trail& chain, log_piece piece) {
    CUSTOS_TRY(const auto end, link_at(piece, piece.last));
    CUSTOS_TRY(const bool belongs, trail_passes(chain, end.head));
    if (!belongs)
      return false;
    if (piece.keeper.empty()) {
      chain.has_original = true;
      gaps_.push_back({chain.log, gap_kind::broken,
                       "the original ends with record " + std::to_string(piece.last) + ", but " +
                           place_of(chain.pieces.back()) + " goes on to record " +
                           std::to_string(chain.last()) + ": the original was cut off"});
    }
    if (!piece.keeper.empty())
      chain.other_copies.push_back(piece);
    if (piece.first < chain.first()) {
      piece.last = chain.first() - 1;
      chain.pieces.insert(chain.pieces.begin(), std::move(piece));
    }
    return true;
  }

  /// A log begins with a checkpoint, so a restore is its second record.
  void check_restore(const trail& chain) {
    if (chain.last() < 2)
      return;
    const auto second = record_at(chain, 2); // The verification reports a damaged record.
    if (second && second->record.action == restore_action)
      gaps_.push_back({chain.log, gap_kind::beginning,
                       "the cluster was restored from a backup at " + second->time +
                           ", and the earlier records are missing",
                       second->time});
  }

  void check_beginning(const trail& chain) {
    if (chain.first() == 1)
      return check_restore(chain);
    const auto oldest = record_at(chain, chain.first());
    const auto time = oldest ? oldest->time : std::string();
    std::uint64_t before = 0;
    bool may_be_archived = true;
    for (const auto& other : trails_)
      if (other.last() < chain.first()) {
        before = std::max(before, other.last());
        may_be_archived =
            may_be_archived && other.last() + 1 < chain.first() && is_outdated_copy(other, chain);
      }
    const auto first = std::to_string(chain.first());
    const auto range = "records " + std::to_string(before + 1) + " to " +
                       std::to_string(chain.first() - 1) + " are missing";
    if (may_be_archived)
      gaps_.push_back(
          {chain.log, gap_kind::beginning, range + "; they may have been archived", time});
    else if (before + 1 == chain.first())
      gaps_.push_back({chain.log, gap_kind::broken,
                       "record " + first + " does not continue the record before it"});
    else if (may_be_pruned(chain))
      gaps_.push_back(
          {chain.log, gap_kind::beginning, range + "; they may have been pruned", time});
    else
      gaps_.push_back({chain.log, gap_kind::broken, range});
  }

  void check_end(const trail& chain) {
    const auto is_continued = [&chain](const trail& other) { return other.first() > chain.last(); };
    if (chain.has_original || std::ranges::any_of(trails_, is_continued))
      return;
    if (family_of(chain.log) == coordinator_log_prefix)
      if (const auto marks = chain.read(standby_mark_query(chain.last()));
          marks && !marks->lines.empty())
        return;
    const auto logged = record_at(chain, chain.last());
    if (!logged)
      return add_failure(chain.log, "reading " + place_of(chain.pieces.back()), logged.failure());
    gaps_.push_back({chain.log, gap_kind::end,
                     "the original is not available; " + place_of(chain.pieces.back()) +
                         " ends with record " + std::to_string(chain.last()) + " of " +
                         logged->time + ", and any later records are missing",
                     logged->time});
  }

  /// Two chains that share a record and differ later are two versions of one log.
  result<void> check_fork(const trail& one, const trail& other) {
    const auto shared = std::max(one.first(), other.first());
    const auto end = std::min(one.last(), other.last());
    if (shared > end)
      return {};
    CUSTOS_TRY(const auto ours, link_at(one, shared));
    CUSTOS_TRY(const auto theirs, link_at(other, shared));
    if (ours.head != theirs.head && (shared == 1 || ours.previous != theirs.previous))
      return {};
    CUSTOS_TRY(const auto our_end, link_at(one, end));
    CUSTOS_TRY(const bool agree, trail_passes(other, our_end.head));
    if (!agree)
      gaps_.push_back({one.log, gap_kind::broken,
                       place_of(one.pieces.back()) + " and " + place_of(other.pieces.back()) +
                           " begin alike but differ in record " + std::to_string(end) +
                           ": the log was rewritten, or restored from a snapshot"});
    return {};
  }

  std::vector<trail> trails_;
  std::vector<trail_gap>& gaps_;
};

} // namespace

result<record_page> trail::read(const record_query& query) const {
  const auto piece = std::find_if(pieces.begin(), pieces.end() - 1,
                                  [&query](const auto& one) { return one.last > query.after; });
  CUSTOS_TRY(auto page, piece->read(query));
  if (&*piece == &pieces.back())
    return page;
  std::erase_if(page.lines, [&piece](const auto& line) { return sequence_of(line) > piece->last; });
  page.next = page.more ? std::min(page.next, piece->last) : piece->last;
  page.more = true;
  page.last = last();
  return page;
}

std::string_view to_string(gap_kind kind) {
  constexpr std::array names{"beginning", "end", "unreachable", "broken"};
  return names.at(static_cast<std::size_t>(kind));
}

std::string shown_name(const std::string& log) {
  return log == coordinator_log_prefix ? "coordinator" : log;
}

site_trails assemble_trails(std::vector<log_piece> pieces) {
  std::erase_if(pieces, [](const log_piece& one) { return one.first == 0; });
  // Of pieces that end alike, the original comes first, and then the longest copy.
  std::ranges::stable_sort(pieces, [](const log_piece& a, const log_piece& b) {
    return std::tuple(b.last, !a.keeper.empty(), a.first) <
           std::tuple(a.last, !b.keeper.empty(), b.first);
  });
  site_trails out;
  std::map<std::string, trail_assembly> families;
  for (auto& piece : pieces) {
    auto& family = families.try_emplace(family_of(piece.log), out.gaps).first->second;
    family.add(std::move(piece));
  }
  for (auto& [name, family] : families)
    std::ranges::move(family.finish(), std::back_inserter(out.trails));
  return out;
}

} // namespace custos::audit
