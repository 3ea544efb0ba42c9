#pragma once
// What the audit record of a node says of a changed object, beside the revision:
//   revision 12 {"for":"ann","task":"...","changes":{"access.images":{"from":[],"to":["web"]}}}
// The coordinator's records have the same object after their task:
//   task 1f:prod {"changes":{"url":{"from":"https://a","to":"https://b"}}}
// People read it in the log, `custos audit changes` reads it back. Nothing sealed is in it, and
// long values are shortened. Pure.

#include "messages/error.hpp"

#include <boost/json.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace custos::audit {

struct member_change {
  std::string member;      ///< "access.images"
  boost::json::value from; ///< null: there was none
  boost::json::value to;   ///< null: there is none
};

struct config_change {
  std::uint64_t revision = 0;
  std::string on_behalf_of =
      {};                ///< who asked the caller for it; empty: the caller did it for itself
  std::string task = {}; ///< of the coordinator; may be empty
  bool created = false;
  std::vector<member_change> members = {};
  std::uint64_t left_out = 0; ///< members that differ, too, and have no room
  bool is_request = false; ///< `members` has the values that were asked for, and no earlier ones.
  std::int64_t era = 0;    ///< The number of the era, which revisions count within.
};

/// What differs between two documents of an object; one that is empty has no members.
std::vector<member_change> difference(std::string_view before, std::string_view after);

/// At most detail_bytes_max octets.
std::string detail_of(const config_change& change);

/// The details of a change, which stay a structure until the record is written.
struct record_details {
  std::string note = {}; ///< Text for people. No reader can mistake a part of it for `values`.
  config_change values = {};

  /// Adds the members whose value changes, and shortens very long texts.
  record_details& add(std::vector<member_change> members);
  record_details& add(std::string member, boost::json::value from, boost::json::value to);
  /// Returns the `detail` of the record: the note, followed by the values as one JSON object.
  [[nodiscard]] std::string text() const;
};

/// Reads back what detail_of() or record_details::text() wrote, as far as the text has it.
config_change config_change_of(std::string_view detail);

} // namespace custos::audit
