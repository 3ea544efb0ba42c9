#pragma once
// Callers who have proved no name cannot fill the log. What they do is on record as it is only a
// few times for each address and action; the rest is counted, and told in one record when an
// interval ends. Pure.

#include "messages/local.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace custos::audit {

/// The actor of whatever is done by a caller who has proved no name.
inline constexpr std::string_view nobody = "anonymous";

/// Returns the actor for a person's records. Some routes still accept a name that has another
/// meaning in a record.
inline std::string actor_of_person(const std::string& name) {
  const bool is_reserved = name == nobody || name == "cluster" || name == "init" ||
                           name == "new-server" || name == "restore" || name == "root" ||
                           name == "unknown";
  return is_reserved ? "person:" + name : name;
}
/// Returns the name that actor_of_person() was given.
inline std::string person_of_actor(const std::string& actor) {
  return actor.starts_with("person:") ? actor.substr(actor.find(':') + 1) : actor;
}

inline constexpr std::int64_t stranger_interval_s = 60;
/// Written as they are before the rest of an interval is counted.
inline constexpr unsigned stranger_records_max = 10;
/// Addresses with an action that are told apart; all others share one entry.
inline constexpr std::size_t stranger_entries_max = 100;
/// Longest action or object, and detail, of a stranger's record; what is longer is cut, and ends in
/// "...". With the limits above, nobody keeps more than a megabyte of strangers' records.
inline constexpr std::size_t stranger_object_bytes_max = 128;
inline constexpr std::size_t stranger_detail_bytes_max = 256;

/// Whether anybody can cause such records, as often as they like. Who joined had a secret.
bool is_strangers(const audit_record& record);

/// Whom an "address:port" is counted as: an IPv4 address, mapped ones included, or the /64 of an
/// IPv6 address. What is no address is itself.
std::string network_of(std::string_view remote);

class stranger_tally {
public:
  /// The record as it is to be written; nothing: it was counted instead, as all are while the disk
  /// has no room for strangers.
  std::optional<audit_record> note(audit_record record, std::int64_t now, bool has_room);
  /// What was counted since the interval began, a record for each entry, and the next one begins.
  /// Whoever was counted in this one is only counted in the next one, too.
  std::vector<audit_record> tell(std::int64_t now);
  /// Counts those that another one counted, the first of which were noted here.
  void add(stranger_tally counted);
  /// Nobody is remembered: there is nothing to tell, and no interval.
  [[nodiscard]] bool empty() const { return entries_.empty(); }

private:
  struct entry {
    unsigned written = 0;
    std::uint64_t counted = 0;
    audit_record last; ///< of those that were counted
  };
  using key = std::pair<std::string, std::string>; ///< network and action; both empty: all others

  entry& entry_of(key who);

  std::map<key, entry> entries_;
  std::int64_t since_ = 0; ///< of the interval, unix seconds
};

} // namespace custos::audit
