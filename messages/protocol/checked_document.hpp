#pragma once
// The strict way to read a document (document.hpp), for input that may be hostile or damaged.

#include "adapters/json/json.hpp"
#include "adapters/text/shortened.hpp"
#include "messages/protocol/document.hpp"

#include <algorithm>
#include <limits>

namespace custos::protocol {

struct document_limits {
  std::size_t text_bytes_max = 0;
  std::size_t elements_max = 0;
  std::int64_t time_s_max = INT64_MAX; ///< Applies to all signed members, which are times.
  std::size_t kept_bytes_max = 0;      ///< Longer texts are shortened. Zero keeps them whole.
};

template <document T>
result<boost::json::object> checked(json::object from, const document_limits& limits);

namespace detail {

template <class T>
result<void> check_member(json::object& from, std::string_view name, const document_limits& limits,
                          boost::json::value& to) {
  if constexpr (instance_of<T, std::optional>) {
    CUSTOS_CHECK(check_member<typename T::value_type>(from, name, limits, to));
  } else if constexpr (std::same_as<T, bool>) {
    CUSTOS_TRY(to, from.boolean(name));
  } else if constexpr (std::signed_integral<T>) {
    CUSTOS_TRY(to, from.integer(name, 0, limits.time_s_max));
  } else if constexpr (std::unsigned_integral<T>) {
    constexpr auto most = std::min<std::uint64_t>(std::numeric_limits<T>::max(), INT64_MAX);
    CUSTOS_TRY(to, from.integer(name, 0, static_cast<std::int64_t>(most)));
  } else if constexpr (std::same_as<T, std::string>) {
    CUSTOS_TRY(const auto whole, from.string(name, limits.text_bytes_max));
    to = limits.kept_bytes_max == 0 ? whole : text::shortened(whole, limits.kept_bytes_max);
  } else if constexpr (document<T>) {
    CUSTOS_TRY(auto child, from.child(name));
    CUSTOS_TRY(to, checked<T>(std::move(child), limits));
  } else if constexpr (std::same_as<T, std::vector<std::string>>) {
    CUSTOS_TRY(const auto items, from.array(name, limits.elements_max));
    auto& list = to.emplace_array();
    for (const auto& item : items) {
      CUSTOS_TRY(const auto one, item.as_string(limits.text_bytes_max));
      list.emplace_back(one);
    }
  } else {
    CUSTOS_TRY(const auto items, from.array(name, limits.elements_max));
    auto& list = to.emplace_array();
    for (const auto& item : items) {
      CUSTOS_TRY(auto child, item.as_object());
      CUSTOS_TRY(auto one, checked<typename T::value_type>(std::move(child), limits));
      list.emplace_back(std::move(one));
    }
  }
  return {};
}

} // namespace detail

/// Returns those members of `from` that T has, in the order of T. Other members are left out and
/// not refused, because a newer release may write them. Fails on the first member that has the
/// wrong type, is negative, or exceeds a limit.
template <document T>
result<boost::json::object> checked(json::object from, const document_limits& limits) {
  boost::json::object out;
  result<void> outcome;
  detail::for_each_member<T>([&](auto member) {
    using type = decltype(detail::type_of(member.pointer));
    if (outcome && from.has(member.name))
      outcome = detail::check_member<type>(from, member.name, limits, out[member.name]);
  });
  CUSTOS_CHECK(outcome);
  return out;
}

} // namespace custos::protocol
