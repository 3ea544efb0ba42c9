#pragma once
// The names that the members of messages/config.hpp have in documents. Pure.

#include "messages/configuration/editable.hpp"

namespace custos::cluster {

/// Returns the JSON name of a member, or an empty text if documents do not have it as such. Use it
/// for a partial document, in which a missing member does not mean its default value.
template <class T, class Member>
std::string_view member_name(Member T::*member) {
  const T object{};
  return codec::tolerant<T>::name_of(object, &(object.*member));
}

/// Does the same as decode_object(), but reads only these members, because the others may be large.
template <class T, class... Members>
T decode_members(const boost::json::object& document, Members T::*... members) {
  boost::json::object part;
  for (const auto name : {member_name(members)...})
    if (const auto* const value = document.if_contains(name))
      part[name] = *value;
  return decode_object<T>(part);
}

} // namespace custos::cluster
