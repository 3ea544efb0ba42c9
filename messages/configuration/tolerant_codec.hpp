#pragma once
// Implements codec::tolerant (editable.hpp) with the same members() that the nodes' strict reader
// follows. Only the files that define members() include this.

#include "adapters/json/member.hpp"
#include "messages/configuration/config_rules.hpp"
#include "messages/configuration/editable.hpp"

#include <functional>
#include <map>
#include <optional>

namespace custos::cluster::codec {

/// Calls a strict reader until it succeeds, each time without the member that it has refused. Gives
/// up if the reader refuses something that cannot be left out.
void read_without_refused_members(bj::value document,
                                  const std::function<result<void>(json::object&)>& read);

/// A visitor of members() that treats all members alike and ignores the checks.
template <class Derived>
struct unchecked_visitor {
  void required(std::string_view name, auto& member, const auto& rule, std::string_view = {}) {
    static_cast<Derived*>(this)->visit(name, member, rule);
  }
  void always(std::string_view name, auto& member, const auto& rule, std::string_view = {}) {
    required(name, member, rule);
  }
  void operator()(std::string_view name, auto& member, const auto& rule, std::string_view = {}) {
    required(name, member, rule);
  }
  void check(bool, std::string_view, std::string_view) const {}
  void distinct(std::string_view, const auto&, auto, std::string_view, std::string_view) const {}
  void without(std::initializer_list<std::string_view>, std::string_view) const {}
};

template <class Describe>
Describe description_in(const part<Describe>&) {
  return {};
}

class tolerant_reader : public unchecked_visitor<tolerant_reader> {
public:
  explicit tolerant_reader(const bj::object& from) : from_(from) {}

  template <class Member, class Rule>
  void visit(std::string_view name, Member& member, const Rule& rule) {
    const auto& given = json::value_of(from_, name);
    if (given.is_null())
      return;
    if constexpr (requires { take(given, member); })
      take_plain_or_word(given, member, rule);
    else if constexpr (text_rule<Rule>)
      take_text(given, member, rule);
    else if constexpr (std::same_as<Rule, sealed>)
      take_sealed(given, member);
    else if constexpr (requires { description_in(rule); })
      take_part(given, member, description_in(rule));
    else if constexpr (requires { rule.describe; })
      take_each(given, member, [&](auto& from, auto& x) { take_part(from, x, rule.describe); });
    else if constexpr (requires { rule.item; })
      take_each(given, member, [&](auto& from, auto& x) { take_text(from, x, rule.item); });
    else
      read_without_refused_members(bj::object{{name, given}}, [&](json::object& strict) {
        member = Member();
        return rule.read(strict, name, member);
      });
  }

  template <class How>
  void own(auto& member, const How& how) {
    if constexpr (requires { how.read_tolerantly(from_, member); })
      how.read_tolerantly(from_, member);
    else
      read_without_refused_members(from_,
                                   [&](json::object& strict) { return how.read(strict, member); });
  }

private:
  static void take(const bj::value& from, std::string& out) {
    if (from.is_string())
      out = std::string(from.get_string());
  }
  static void take(const bj::value& from, bool& out) {
    if (from.is_bool())
      out = from.get_bool();
  }
  template <std::integral N>
  static void take(const bj::value& from, N& out) {
    boost::system::error_code failed;
    if (const auto number = from.to_number<N>(failed); !failed)
      out = number;
  }
  template <std::integral N>
  static void take(const bj::value& from, std::optional<N>& out) {
    take(from, out.emplace());
  }
  static void take(const bj::value& from, std::vector<std::string>& out) {
    take_each(from, out, [](const bj::value& one, std::string& x) { take(one, x); });
  }
  template <class T>
  static void take(const bj::value& from, std::map<std::string, T>& out) {
    for (const auto& member : json::object_in(from))
      take(member.value(), out[std::string(member.key())]);
  }

  /// A truth value may be spelled as one of two words.
  template <class T, class Rule>
  static void take_plain_or_word(const bj::value& from, T& out, const Rule& rule) {
    if constexpr (std::same_as<T, bool> && text_rule<Rule>)
      take_text(from, out, rule);
    else
      take(from, out);
  }

  template <class Rule>
  static void take_text(const bj::value& from, auto& out, const Rule& rule) {
    if (!from.is_string())
      return;
    if constexpr (std::derived_from<Rule, digest>)
      take_text(from, out, hex{}); // A later release may know digests of other lengths.
    else if (auto value = rule.parse(std::string(from.get_string())))
      out = *std::move(value);
  }

  static void take_sealed(const bj::value& from, bytes& out) {
    if (!from.is_string())
      return;
    if (auto decoded = crypto::from_base64url(from.get_string()))
      out = *std::move(decoded);
  }
  static void take_sealed(const bj::value& from, sealed_secret& out) {
    take_sealed(from, out.sealed);
  }

  template <class T, class Describe>
  static void take_part(const bj::value& from, T& out, const Describe& describe) {
    if constexpr (requires { out.has_value(); }) {
      take_part(from, out.emplace(), describe);
    } else if constexpr (std::same_as<Describe, by_members>) {
      out = tolerant<T>::read(json::object_in(from));
    } else {
      tolerant_reader v(json::object_in(from));
      describe(v, out);
    }
  }

  static void take_each(const bj::value& from, auto& out, const auto& take_one) {
    if (from.is_array())
      for (const auto& element : from.get_array())
        take_one(element, out.emplace_back());
  }

  const bj::object& from_;
};

/// Finds the name of the member at an address.
struct name_finder : unchecked_visitor<name_finder> {
  const void* wanted = nullptr;
  std::string_view found;

  void visit(std::string_view name, const auto& member, const auto&) {
    if (&member == wanted)
      found = name;
  }
  void own(const auto& member, const auto& how) {
    if constexpr (requires { how.name_members(*this, member); })
      how.name_members(*this, member);
  }
};

/// Visits every member that an edit can set. A kind whose members depend on its type defines
/// members_of_all_types().
void editable_members(auto& v, const auto& x) {
  if constexpr (requires { members_of_all_types(v, x); })
    members_of_all_types(v, x);
  else
    members(v, x);
}

template <class T>
T tolerant<T>::read(const bj::object& from) {
  T out{};
  tolerant_reader v(from);
  members(v, out);
  return out;
}

template <class T>
bj::object tolerant<T>::write(const T& x) {
  return kind<T>::write(x);
}

template <class T>
bj::object tolerant<T>::write_in_full(const T& x) {
  writer v(nullptr);
  editable_members(v, x);
  return std::move(v).out();
}

template <class T>
const bj::object& tolerant<T>::omitted_defaults() {
  static const bj::object defaults = [] {
    auto out = write_in_full(T{});
    for (const auto& member : write(T{}))
      out.erase(member.key());
    return out;
  }();
  return defaults;
}

template <class T>
std::string_view tolerant<T>::name_of(const T& x, const void* member) {
  name_finder v;
  v.wanted = member;
  editable_members(v, x);
  return v.found;
}

// These parts of a provider have their members() in another file.
extern template struct tolerant<access_rule>;
extern template struct tolerant<owner_rule>;

} // namespace custos::cluster::codec
