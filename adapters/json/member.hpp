#pragma once
// Members of documents that somebody else wrote and that are shown, not judged: what has another
// form than expected is as good as missing. What is judged is read with json::object.

#include "adapters/json/json.hpp"

#include <boost/json.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace custos::json {

/// Parses a text. Returns nullopt unless it is a JSON object of at most `bytes_max` bytes.
inline std::optional<boost::json::object>
parsed_object(std::string_view text, std::size_t bytes_max = document_bytes_max) {
  auto parsed = parse_any(text, bytes_max);
  if (!parsed || !parsed->is_object())
    return std::nullopt;
  return std::move(parsed->get_object());
}

/// Returns the member, or null if there is none.
inline const boost::json::value& value_of(const boost::json::object& o, std::string_view name) {
  static const boost::json::value none;
  const auto* const v = o.if_contains(name);
  return v == nullptr ? none : *v;
}

/// The text of a member; empty if there is none.
inline std::string text_of(const boost::json::object& o, std::string_view name) {
  const auto* const text = value_of(o, name).if_string();
  return text == nullptr ? std::string() : std::string(*text);
}

/// A whole number; 0 if there is none.
inline std::int64_t number_of(const boost::json::object& o, std::string_view name) {
  const auto* const n = value_of(o, name).if_int64();
  return n == nullptr ? 0 : *n;
}

/// Returns whether the member exists and is `true`.
inline bool is_true(const boost::json::object& o, std::string_view name) {
  return value_of(o, name) == boost::json::value(true);
}

/// Returns the object that `v` holds, or an empty one.
inline const boost::json::object& object_in(const boost::json::value& v) {
  static const boost::json::object none;
  return v.is_object() ? v.get_object() : none;
}

/// Returns a member that is an object, or an empty object.
inline const boost::json::object& object_of(const boost::json::object& o, std::string_view name) {
  return object_in(value_of(o, name));
}

/// Returns a member that is an array, or an empty array.
inline const boost::json::array& array_of(const boost::json::object& o, std::string_view name) {
  static const boost::json::array none;
  const auto& v = value_of(o, name);
  return v.is_array() ? v.get_array() : none;
}

/// Returns the texts in an array and skips its other elements.
inline std::vector<std::string> texts_of(const boost::json::object& o, std::string_view name) {
  std::vector<std::string> out;
  for (const auto& item : array_of(o, name))
    if (item.is_string())
      out.emplace_back(item.get_string());
  return out;
}

/// The objects of an array, moved out of it.
inline std::vector<boost::json::object> take_objects(boost::json::object& o,
                                                     std::string_view name) {
  std::vector<boost::json::object> out;
  auto* const v = o.if_contains(name);
  if (v == nullptr || !v->is_array())
    return out;
  for (auto& item : v->get_array())
    if (item.is_object())
      out.push_back(std::move(item.get_object()));
  return out;
}

} // namespace custos::json
