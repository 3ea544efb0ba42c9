#pragma once
// One node's copy of the register of keys (docs/decisions/0049). It is pure, and not thread-safe.

#include "actors/keyprovider/register/refused_keys.hpp"
#include "actors/keyprovider/register/register_inbox.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"
#include "messages/protocol/keyprovider/use_table.hpp"

#include <map>
#include <memory>
#include <set>
#include <unordered_map>

namespace custos::keyprovider {

/// An entry counts once for each KiB of its texts that is begun. A usual one counts once.
struct register_limits {
  std::size_t entries_max = 500'000;
  std::size_t entries_per_host_max = 20'000;
};
/// A host that opens the same ciphertext again causes at most one write in this time.
inline constexpr std::int64_t repeated_sighting_ms = 60'000;

/// Returns how many times the entry counts towards a limit.
std::size_t weight_of(const register_entry& entry);

/// Returns whether this is the key of a root volume. A host can give any key the kind "root".
bool has_root_context(const register_entry& entry);

/// The numbers of entries, by provider.
using primary_key_counts = std::map<std::string, registered_keys>;

class register_table {
public:
  struct row {
    register_entry entry;
    std::uint64_t change = 0;      ///< The number of its last change, or 0 before the first.
    std::int64_t changed_ms = 0;   ///< The entry's seen_ms at that change.
    bool has_local_change = false; ///< It was changed by a call to this node.
    row* next_of_key = nullptr;    ///< The entry of another host for the same key.
  };
  using row_map = std::map<std::string, row, std::less<>>;

  /// The table keeps `roots` up to date, and no other table may have it.
  explicit register_table(register_limits limits = {}, std::shared_ptr<unproven_roots> roots =
                                                           std::make_shared<unproven_roots>())
      : limits_(limits), roots_(std::move(roots)) {}

  /// Records what this node has seen. A limit keeps new entries out and never removes one.
  void add(const register_note& note);
  /// Merges an entry from another node or from the disk. Returns true if the last change has
  /// taken it over exactly as it is.
  bool receive(register_entry entry);
  /// Forgets a key at one host, or at all if `host` is empty. Returns the number of entries.
  std::size_t forget(std::string_view id, std::string_view host, std::int64_t now_ms);

  /// Moves entries to another host, and returns their number.
  std::size_t move(const register_move& wanted, std::int64_t now_ms);

  struct changes {
    std::vector<const register_entry*> entries; ///< They are valid until the table changes.
    std::vector<std::uint64_t> numbers = {};    ///< The change number of each entry.
    std::uint64_t last = 0;                     ///< The next call continues after this number.
  };
  /// Returns the next batch of entries that changed after change number `after`.
  [[nodiscard]] changes changes_after(std::uint64_t after, bool only_local) const;
  [[nodiscard]] std::uint64_t last_change() const { return last_change_; }

  /// Returns all rows by position, including those of forgotten entries.
  [[nodiscard]] const row_map& rows() const { return rows_; }
  [[nodiscard]] key_history history_of(const std::string& id) const;
  [[nodiscard]] const primary_key_counts& counts() const { return counts_; }
  [[nodiscard]] const unproven_roots& roots() const { return *roots_; }
  /// Returns the ciphertexts that did not open on this node. They are not sent to other nodes.
  [[nodiscard]] const refused_keys& refusals() const { return refusals_; }
  /// Adds a refusal that was read from the disk.
  void restore(refused_key refusal) { refusals_.add(std::move(refusal)); }
  /// Returns a sentence for each limit that keeps keys out.
  [[nodiscard]] std::vector<std::string> warnings() const;

private:
  struct known_key {
    key_history history;
    row* first = nullptr; ///< The start of the list of its entries.
  };

  /// Makes the key's history leave out the entries that were forgotten.
  static void recompute_history(known_key& key);
  void replace(row& place, register_entry&& entry, bool is_local);
  /// Copies the label from an earlier host of the key, so that a moved disk is still listed as one.
  void inherit_disk_label(row& place, register_entry& entry, bool is_local);
  /// Copies a disk's label to the entries that would have inherited it, had it arrived in time.
  void apply_late_disk_label(const register_entry& earlier);
  /// A volume has one key at a time, so this gives up the host's other keys for the same volume.
  void give_up_replaced_keys(const register_entry& current);
  /// Records that the host's initramfs has proven its phase, in all its root keys of this provider.
  void mark_roots_proven(const register_entry& opened);
  /// Returns whether the note gives up a key whose entry must stay as it is. A host repeats such
  /// notes, and may give up the key of a virtual machine only after another host has taken it over.
  [[nodiscard]] bool is_void_giving_up(const register_note& note, const row* known) const;
  void count(const register_entry& entry, bool adds);

  register_limits limits_;
  std::shared_ptr<unproven_roots> roots_;
  row_map rows_;
  std::map<std::uint64_t, const row*> by_change_;
  std::unordered_map<std::string, known_key> keys_; ///< By id.
  std::unordered_multimap<std::string, row*>
      unlabelled_by_id_; ///< Entries of keys that other hosts made.
  std::unordered_map<std::string, std::size_t> host_weights_;
  std::set<std::string> full_hosts_;
  primary_key_counts counts_;
  refused_keys refusals_;
  std::size_t weight_ = 0;
  std::uint64_t last_change_ = 0;
};

} // namespace custos::keyprovider
