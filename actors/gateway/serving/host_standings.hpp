#pragma once
// The bulk form of a node's host list: GET /attestation/v1/hosts?bulk=true. Most hosts of a fleet
// have one of a few verdicts, so a page lists each verdict once and has a short row for each host:
//
//   {"verdicts": [VERDICT, ...], "more": BOOL, "boots": [the `boot` of each row, ...],
//    "accepted": [the `accepted_boots` of each row, ...],
//    "rows": [[HOST, index of its verdict, at, last_attested, failed_since, quarantined], ...]}
//
// A verdict has only the members that decide a host's state. `quarantined` is null for a host that
// is not bound. A row may go on with `removed` and `lapse`, as in host_entry. Pure.
//
// Earlier releases lack the members that show what hosts run:
//
//   "notes": [the standing_notes of each verdict, ...], "facts": [FACT, ...],
//   "summaries": [[a boot_summary without its facts, index of a fact, ...], ...],
//   "running": [the index of each row's summary, or -1, ...], "lost_until": as in host_entry

#include "messages/protocol/host_documents.hpp"

#include <map>
#include <memory>
#include <tuple>
#include <unordered_map>

namespace custos::gateway {

inline constexpr std::size_t standings_per_page_max = 20000;
/// A page ends with the first host that makes it longer than this.
inline constexpr std::size_t standings_page_bytes_max = 2U << 20U;

/// The effect of the current configuration on a host.
struct host_condition {
  std::optional<bool> quarantined = {};
  bool removed = false;
  std::optional<protocol::acceptance_lapse> lapse = {};
  std::string next_boot = {};       ///< As in host_verdict.
  std::string accepted_boots = {};  ///< The joined ids of the boots accepted for this host alone.
  std::string next_boot_facts = {}; ///< As in waiting_boot.
  /// The quarantine of a host that is shut out, and otherwise the rejection of its boot.
  std::optional<protocol::host_decision> decision = {};
  protocol::summary_ptr running = {};
};

/// The parts of a host_condition that few hosts have.
struct standing_notes {
  std::optional<boot_change> next_boot_facts = {};
  std::optional<protocol::host_decision> decision = {};
};
BOOST_DESCRIBE_STRUCT(standing_notes, (), (next_boot_facts, decision))

/// Writes one page.
class standings_writer {
public:
  explicit standings_writer(std::int64_t lost_until = 0) : lost_until_(lost_until) {}

  /// Adds a host. Returns false, and adds nothing, if the page is full.
  bool add(const host_record& record, const host_condition& condition);
  [[nodiscard]] std::string finish() const;

private:
  using verdict_key = std::tuple<bool, bool, std::string, std::string, std::string, std::string,
                                 std::string, std::string, std::string, std::optional<boot_change>,
                                 std::string, std::optional<protocol::host_decision>>;
  std::size_t index_of(const host_verdict& verdict, const host_condition& condition);
  std::size_t index_of(const protocol::summary_ptr& summary);
  [[nodiscard]] std::size_t size_bytes() const;

  std::map<verdict_key, std::size_t, std::less<>> indexes_;
  std::unordered_map<protocol::summary_ptr, std::size_t> summary_indexes_;
  std::unordered_map<fact_ptr, std::size_t> fact_indexes_;
  std::string verdicts_, notes_, facts_, summaries_, rows_, boots_, logs_, accepted_, running_;
  std::int64_t lost_until_;
  std::size_t hosts_ = 0;
  bool has_more_ = false;
};

/// A host as one node knows it. This is a tenth of the size of a host_entry.
struct standing_row {
  std::string host;
  std::shared_ptr<const host_verdict> verdict; ///< It may be null. Its time is in `at`.
  std::int64_t at = 0, last_attested = 0, failed_since = 0;
  std::optional<bool> quarantined;
  std::uint32_t source = 0; ///< A reader that merges several lists may number them here.
  bool removed = false;
  std::shared_ptr<const protocol::acceptance_lapse> lapse = {};
  /// Two bytes of the attestation key's name, above the TPM's 32-bit count of boots. An earlier
  /// release sends none, which is 0.
  std::int64_t boot = 0;
  /// The list with the newest verdict on evidence that the host has signed. It differs from
  /// `source` after a refusal that anyone could have caused.
  std::uint32_t signed_source = 0;
  std::string accepted_boots = {}; ///< As in host_condition. An earlier release sends none.
  std::shared_ptr<const standing_notes> notes = {};
  protocol::summary_ptr running = {};
  /// The last acceptance by the node of `verdict`. A merge can make `last_attested` later.
  std::int64_t attested_at_source = 0;
  std::int64_t lost_until = 0; ///< As in host_entry. The reader of all nodes sets it.
  std::int64_t log_order = 0;  ///< As in boot_order.hpp.

  [[nodiscard]] protocol::host_entry entry() const;
};

struct standings_page {
  std::vector<standing_row> rows;
  bool has_more = false;
  std::int64_t lost_until = 0;
};

/// Reads a page in the bulk form, or in the usual form with which earlier releases answer. A usual
/// page has a successor if it has `usual_limit` hosts. Returns nullopt if a row is malformed.
std::optional<standings_page> read_standings(const boost::json::object& answer,
                                             std::size_t usual_limit);

} // namespace custos::gateway
