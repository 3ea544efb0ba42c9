#pragma once
// The codec of the documents that our programs exchange. A document is a struct with a
// BOOST_DESCRIBE_STRUCT, which lists the members that are sent, in their order. The name of a
// member is also its name in JSON, so it must not change while other releases still use it.
//
// A member is a bool, an integer, a string, a Boost.JSON object or array that is passed on as it
// is, another document, or a vector, optional or shared pointer of these.
//
// An optional or a pointer without a value is left out. A document may also define, in its own
// namespace,
//
//   bool keeps_empty(const T& document, const void* member);
//
// The members for which that returns false are left out while they are false, zero or empty.

#include "adapters/json/member.hpp"

#include <boost/describe/class.hpp>
#include <boost/describe/members.hpp>
#include <boost/mp11/algorithm.hpp>
#include <concepts>
#include <memory>
#include <optional>
#include <utility>

namespace custos::protocol {

template <class T>
concept document = boost::describe::has_describe_members<T>::value;

template <document T>
boost::json::object encode(const T& from);
template <document T>
T decode(const boost::json::object& from);

namespace detail {

template <class T, template <class...> class Template>
concept instance_of = boost::mp11::mp_similar<T, Template<int>>::value;

template <class T>
concept shared = std::same_as<T, std::shared_ptr<typename T::element_type>>;

template <document T>
constexpr void for_each_member(const auto& visit) {
  boost::mp11::mp_for_each<boost::describe::describe_members<T, boost::describe::mod_public>>(
      visit);
}

template <class T, class Member>
constexpr std::string_view name_in(Member T::*wanted) {
  const char* name = nullptr; // A member that is not described therefore fails to compile.
  for_each_member<T>([&](auto member) {
    if constexpr (std::same_as<decltype(member.pointer), Member T::*const>)
      name = member.pointer == wanted ? member.name : name;
  });
  return name;
}

template <class T>
bool is_empty(const T& value) {
  if constexpr (std::integral<T>)
    return value == T{};
  else if constexpr (requires { value.empty(); })
    return value.empty();
  else
    return false;
}

template <class T>
boost::json::value to_value(const T& from) {
  if constexpr (document<T>) {
    return encode(from);
  } else if constexpr (shared<T>) {
    return to_value(*from);
  } else if constexpr (instance_of<T, std::vector>) {
    boost::json::array out;
    for (const auto& item : from)
      out.push_back(to_value(item));
    return out;
  } else {
    return boost::json::value(from);
  }
}

/// Returns nullopt if `from` has another type, or is a number outside the range of T or of int64.
template <class T>
std::optional<T> from_value(const boost::json::value& from) {
  if constexpr (std::same_as<T, bool>) {
    if (from.is_bool())
      return from.get_bool();
  } else if constexpr (std::integral<T>) {
    boost::system::error_code failed;
    const auto n = from.to_number<std::int64_t>(failed);
    if (!failed && !from.is_double() && std::in_range<T>(n))
      return static_cast<T>(n);
  } else if constexpr (std::same_as<T, std::string>) {
    if (from.is_string())
      return std::string(from.get_string());
  } else if constexpr (std::same_as<T, boost::json::object>) {
    if (from.is_object())
      return from.get_object();
  } else if constexpr (std::same_as<T, boost::json::array>) {
    if (from.is_array())
      return from.get_array();
  } else if constexpr (document<T>) {
    if (from.is_object())
      return decode<T>(from.get_object());
  } else if constexpr (instance_of<T, std::optional>) {
    return from_value<typename T::value_type>(from);
  } else if constexpr (shared<T>) {
    if (auto value = from_value<std::remove_const_t<typename T::element_type>>(from))
      return std::make_shared<typename T::element_type>(*std::move(value));
  } else if (from.is_array()) {
    T out;
    for (const auto& item : from.get_array())
      if (auto one = from_value<typename T::value_type>(item))
        out.push_back(*std::move(one));
    return out;
  }
  return std::nullopt;
}

template <class T, class Member>
Member type_of(Member T::*);

} // namespace detail

/// The JSON name of a member. Use it to amend a document whose unknown members must pass through.
template <auto Member>
inline constexpr std::string_view name_of = detail::name_in(Member);

/// Reads one member. Returns nullopt if it is missing or has another type.
template <auto Member>
auto member_in(const boost::json::object& from) {
  using type = decltype(detail::type_of(Member));
  if constexpr (detail::instance_of<type, std::optional>)
    return detail::from_value<typename type::value_type>(json::value_of(from, name_of<Member>));
  else
    return detail::from_value<type>(json::value_of(from, name_of<Member>));
}

/// Returns the JSON form of a document.
template <document T>
boost::json::object encode(const T& from) {
  boost::json::object out;
  detail::for_each_member<T>([&](auto member) {
    const auto& value = from.*member.pointer;
    using type = std::remove_cvref_t<decltype(value)>;
    if constexpr (detail::instance_of<type, std::optional> || detail::shared<type>) {
      if (value)
        out[member.name] = detail::to_value(*value);
    } else {
      if constexpr (requires { keeps_empty(from, &value); })
        if (detail::is_empty(value) && !keeps_empty(from, &value))
          return;
      out[member.name] = detail::to_value(value);
    }
  });
  return out;
}

/// Reads a document and never fails, because another release may have written it. Unknown members
/// are ignored. A member that is missing or has another type keeps its default, and an element of
/// another type is skipped.
template <document T>
T decode(const boost::json::object& from) {
  T out;
  detail::for_each_member<T>([&](auto member) {
    auto& into = out.*member.pointer;
    using type = std::remove_reference_t<decltype(into)>;
    if (auto value = detail::from_value<type>(json::value_of(from, member.name)))
      into = *std::move(value);
  });
  return out;
}

} // namespace custos::protocol
