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

} // namespace custos::cluster
