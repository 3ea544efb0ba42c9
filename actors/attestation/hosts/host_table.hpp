#pragma once
// What a node knows of its hosts, in memory: shared by all verifiers, the gate and the gateway.
// Striped locks, held for a look-up or a copy of one record: two cores meet only when they work on
// hosts of the same stripe. Thread-safe. No clock: time is passed in.

#include "actors/attestation/hosts/tpm_clock.hpp"
#include "actors/attestation/ima/ima_check.hpp"
#include "adapters/tpm/structures.hpp"
#include "messages/host_verdict.hpp"

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::attestation {

struct tpm_finding;

/// Hosts that are remembered; of more, none is attested (as many as the configuration binds).
inline constexpr std::size_t known_hosts_max = 262144;
/// Longest message of a verdict that is kept, and the most findings and watched images.
inline constexpr std::size_t verdict_message_bytes_max = 800;
inline constexpr std::size_t verdict_lists_max = 8;

/// The earlier boots that a node keeps of each host.
inline constexpr std::size_t past_boots_max = 8;
/// Earlier boots of a host, by their numbers. These count from 0.
using numbered_boots = std::map<std::int64_t, past_boot>;

/// What the gate asks before it honours a token.
struct host_standing {
  bytes ak_name;
  std::uint32_t reset_count = 0;
  std::int64_t first_seen_in_boot = 0; ///< unix seconds
  std::int64_t failed_since = 0;       ///< unix seconds; 0: the host is in good standing
  std::uint32_t restart_count = 0;     ///< within that boot
  bool left_initramfs = false;         ///< the system of that boot has attested
  std::uint32_t rollbacks = 0;         ///< As in host_record.
};

/// Returns false until the host's first attestation has been accepted or refused.
inline bool has_verdict(const host_record& record) {
  return record.last.at != 0;
}

class host_table {
public:
  [[nodiscard]] std::optional<host_record> find(std::string_view host) const;
  /// By host id, beginning behind `after`.
  [[nodiscard]] std::vector<host_record> list(const list_host_records& page) const;
  /// Shows the records after that id to `see`, in the order of their ids, until it returns false.
  /// `see` runs under a lock, so it must be quick and must not use this table.
  /// Like list(), this skips hosts that have no verdict yet.
  void visit(std::string_view after, const std::function<bool(const host_record&)>& see) const;
  [[nodiscard]] std::optional<host_standing> standing(std::string_view host) const;
  struct verdict_subject {
    std::int64_t at = 0;
    bytes tpm; ///< As in host_verdict. After evidence that anyone could send, it is the former one.
  };
  /// Returns when and with which TPM the host was last judged, without copying its whole record.
  [[nodiscard]] std::optional<verdict_subject> last_verdict_on(std::string_view host) const;
  [[nodiscard]] std::optional<ima_state> ima_of(std::string_view host) const;
  [[nodiscard]] std::size_t size() const;
  /// The newest accepted attestation of any host, unix seconds; 0: none.
  [[nodiscard]] std::int64_t last_attested() const;
  /// The same by image, of those that any known host matched last.
  [[nodiscard]] std::map<std::string, std::int64_t> images_last_attested() const;

  /// Check 11: compares the clock of an authentic quote with the newest one of the same AK and
  /// remembers it, in one step. The counts are obfuscated per key (Part 1, 36.7), so differences
  /// are taken modulo 2^32. Another AK begins anew. error.check "clock"; errc::overloaded when no
  /// more hosts are remembered. What is found wrong does not move what is remembered back. Gives
  /// the quote's number, from 1: of two quotes of a host the newer one has the higher number.
  result<std::uint64_t> see_clock(const host_id& host, byte_view ak_name,
                                  const tpm::clock_info& clock, const clock_rules& rules,
                                  std::int64_t now);
  /// Returns the approval that would accept the last quote which was refused as too old. Returns
  /// nullopt if there was none since the node started.
  [[nodiscard]] std::optional<earliest_state> refused_state_of(std::string_view host) const;
  /// Returns true if the newest quote of the host, by whatever key, has a later clock.
  [[nodiscard]] bool has_seen_later(std::string_view host, const tpm::clock_info& clock) const;
  /// Puts a verdict on record. One that is not authentic says nothing of the host's standing.
  /// `quote`: the number of what was judged; 0: it has none, since its clock was not good or nobody
  /// looked. Evidence of one host is judged on several threads at once: whatever is said of a quote
  /// after a newer one had its verdict does not take that back.
  void settle(const host_id& host, host_verdict verdict, std::uint64_t quote = 0);
  /// Returns null if the host's boots are as at the last call. Otherwise returns the accepted
  /// boots that it has left since then.
  std::unique_ptr<numbered_boots> take_left_boots(std::string_view host);
  void remember_ima(const host_id& host, ima_state state);
  /// Gives a renamed host the software of its former record, which must have some.
  void inherit_software(const host_id& host, const host_record& former);

  /// Returns false if the host may not store another boot for approval yet. It may store 30 at
  /// once, and then one a minute.
  bool spend_announcement(const host_id& host, std::int64_t now);
  /// Returns null unless a verifier has found the host's TPM trusted since the node started.
  [[nodiscard]] std::shared_ptr<const tpm_finding> finding_of(std::string_view host) const;
  void remember_finding(const host_id& host, std::shared_ptr<const tpm_finding> finding);
  /// Returns whether a known host has rebooted, and keeping its evidence would only evict that of
  /// another host because `hosts_max` have theirs kept.
  [[nodiscard]] bool boots_without_room(std::string_view host, std::uint32_t reset_count,
                                        std::size_t hosts_max) const;
  /// Whether this is the digest of the evidence that is kept of the host.
  [[nodiscard]] bool keeps_evidence(std::string_view host, byte_view sha256) const;
  /// True if this digest of evidence is new for the host: it is to be kept then.
  bool is_new_evidence(const host_id& host, byte_view sha256);
  /// The host's evidence is not kept (any more).
  void drop_evidence(std::string_view host);

  /// Returns the time before which the cluster may have lost verdicts, or 0 (lost_verdicts.hpp).
  [[nodiscard]] std::int64_t lost_until() const { return lost_until_; }
  void set_lost_until(std::int64_t time) { lost_until_ = time; }

  void restore(host_record record);
  /// Records that a host was attested with the image at that time, unless a later time is known.
  void saw_image(const std::string& image, std::int64_t at);
  void forget(std::string_view host);

private:
  struct entry {
    host_record record;
    std::unique_ptr<ima_state> ima; ///< only with hosts whose image demands an IMA log
    std::shared_ptr<const tpm_finding> finding;
    std::uint64_t settled = 0;   ///< number of the newest quote that had a verdict
    bool left_initramfs = false; ///< in the boot of the newest quote
    older_state older = older_state::none;
    std::unique_ptr<earliest_state> refused_state; ///< That of the last quote that was too old.
    std::int64_t announcements_paid_at = 0;        ///< The time at which that budget is full again.
    std::unique_ptr<numbered_boots> left_boots;    ///< As take_left_boots() returns them.
  };
  struct stripe {
    mutable std::mutex mutex;
    std::map<std::string, entry, std::less<>> hosts;
    std::uint64_t quotes = 0;   ///< numbered so far; not by host, since hosts are forgotten
    std::uint64_t erasures = 0; ///< The number of hosts that were forgotten.
  };
  static constexpr std::size_t stripes_count = 64;

  [[nodiscard]] stripe& of(std::string_view host) const {
    return stripes_[std::hash<std::string_view>{}(host) % stripes_count];
  }
  /// The host's entry, made if there is room. The stripe is locked by the caller.
  entry* make(stripe& s, const host_id& host);
  /// Makes the approved state the newest one that was seen.
  static void return_to(entry& e, const earliest_state& approved, std::int64_t now);
  /// Notes whether the verdict, which will be the newest, is about another boot.
  static void note_boot(entry& e, const host_verdict& verdict);
  void set_evidence(host_record& record, bytes sha256);

  mutable std::array<stripe, stripes_count> stripes_;
  mutable std::mutex images_mutex_;
  std::map<std::string, std::int64_t> images_;
  std::atomic<std::size_t> size_{0};
  std::atomic<std::size_t> with_evidence_{0};
  std::atomic<std::int64_t> last_attested_{0};
  std::atomic<std::int64_t> lost_until_{0};
};

} // namespace custos::attestation
