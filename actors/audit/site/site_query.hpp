#pragma once
// A question to the audit logs of a whole site, and the place at which its answer continues. Pure.

#include "actors/audit/changes/logged_change.hpp"
#include "actors/audit/reading.hpp"

namespace custos::audit {

inline constexpr std::size_t site_page_records_max = 500;
inline constexpr std::size_t site_page_records_usual = 50;

/// The written form is "TIME~CHAIN.NUMBER~CHAIN.NUMBER".
struct site_cursor {
  /// A chain that `tops` does not list continues with the records up to this time.
  std::string time;
  /// These are the numbers of the newest records that are still to come, by chain.
  std::map<std::string, std::uint64_t> tops;

  friend bool operator==(const site_cursor&, const site_cursor&) = default;
};
std::string text_of(const site_cursor& cursor);
/// Errors name the field "cursor".
result<site_cursor> site_cursor_of(std::string_view text);

struct site_query {
  record_query records; ///< Its `after` is not used.
  std::string host;
  std::string search;
  bool only_changes = false;
  site_cursor cursor;

  /// Returns queries to one log whose answers together contain all of its matching records.
  [[nodiscard]] std::vector<record_query> queries_to(const std::string& node) const;
  /// `change` must be the result of change_of() for the record.
  [[nodiscard]] bool matches(const logged_change& change, const audit_record& record) const;
};
/// Reads the parameters of a URL. Errors name the parameter.
result<site_query> site_query_of(std::map<std::string, std::string, std::less<>> given);

} // namespace custos::audit
