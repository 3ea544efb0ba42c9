#pragma once
// YAML 1.2 as a way to write JSON: what is read are the values that JSON has, with the place where
// each stands. Anchors, aliases, tags and a second document are refused, so that what is read is
// never larger than what was written. yaml-cpp underneath.
//
// Plain scalars are null, true, false and integers as in YAML's core schema; all others, 1.10 too,
// are texts. Thread rule: free functions, thread-safe. Errors: malformed, too_large; their field is
// "line L, column C".

#include "adapters/json/quoted.hpp"
#include "messages/error.hpp"

#include <boost/json/value.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace custos::yaml {

struct limits {
  std::size_t bytes_max = std::size_t{8} << 20;
  std::size_t depth_max = 24;
  std::size_t values_max = 500000;
};

/// From 1.
struct position {
  int line = 0;
  int column = 0;
};
std::string to_string(position p);

/// The positions of a value and of the values in it. A member is at the position of its name.
struct position_tree {
  std::string step; ///< The value's step in a JSON pointer (RFC 6901).
  position start;
  std::vector<position_tree> inner;
};

struct document {
  boost::json::value root;
  position_tree positions;

  /// Of that value, or of the innermost one around it that there is.
  [[nodiscard]] position at(std::string_view pointer) const;
};

result<document> parse(std::string_view text, const limits& limit = {});

/// The value as YAML that reads back as the same: blocks, texts of several lines as they are.
std::string write(const boost::json::value& v);

using json::pointer_step;

} // namespace custos::yaml
