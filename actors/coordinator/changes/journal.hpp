#pragma once
// Stores the numbered changes beside the coordinators' tasks. All functions may wait for the disk.

#include "actors/coordinator/changes/change_steps.hpp"
#include "actors/coordinator/ports.hpp"
#include "adapters/rocksdb/kv_store.hpp"

namespace custos::coordinator {

inline constexpr std::int64_t undo_days = 30;
inline constexpr std::uint64_t journal_changes_max = 10000;

struct numbered_change {
  std::uint64_t number = 0;
  std::int64_t at = 0;
  std::string user, operation, object;
  std::string summary; ///< The first few objects, with what happened to them.
  std::string final;   ///< If this is not empty, it is the reason why there is no undo.
  std::uint64_t steps = 0;
  std::vector<std::string> kinds; ///< The kinds of the objects in its steps.
  std::uint64_t undone_by = 0, undoes = 0;
  std::vector<std::string> tasks; ///< The first few tasks, by which audit records refer to it.
  std::vector<std::string>
      data_keys; ///< The cluster's data keys, if it has deleted sealed secrets.
  /// The summary for people. Earlier releases stored none.
  std::string description = {};
  /// A warning for the person who undoes the change.
  std::optional<std::string> caution = {};
};
BOOST_DESCRIBE_STRUCT(numbered_change, (),
                      (number, at, user, operation, object, summary, final, steps, kinds, undone_by,
                       undoes, tasks, data_keys, description, caution))

class change_journal {
public:
  /// Returns nullopt on a standby, and where a command calls the nodes without a coordinator.
  static std::optional<change_journal> of(const coordinator_ports& ports);

  /// Adds steps to the change with the number in `change` if that is the same user's and still
  /// open, or else to a new one. Returns the number.
  result<std::uint64_t> add(const numbered_change& change, const std::vector<change_step>& steps);

  /// Returns the changes that are recent enough for an undo, oldest first.
  [[nodiscard]] result<std::vector<numbered_change>> list(std::int64_t now) const;
  [[nodiscard]] result<std::vector<change_step>> steps_of(std::uint64_t number) const;
  result<void> mark_undone(std::uint64_t number, std::uint64_t by);
  /// Sets the caution of each recent change that has put this host in quarantine.
  result<void> caution_quarantines(const std::string& cluster, const std::string& host,
                                   const std::string& caution, std::int64_t now);

  /// Returns whether a change has ever replaced this primary key of the provider.
  [[nodiscard]] result<bool> was_primary_key(const std::string& cluster,
                                             const std::string& provider,
                                             const std::string& id) const;

private:
  explicit change_journal(std::shared_ptr<rocksdb::kv_store> store) : store_(std::move(store)) {}
  /// Returns a change with the number 0 if there is none.
  [[nodiscard]] result<numbered_change> find(std::uint64_t number) const;
  result<std::uint64_t> take_number(std::int64_t now, rocksdb::write_batch& batch) const;

  std::shared_ptr<rocksdb::kv_store> store_;
};

} // namespace custos::coordinator
