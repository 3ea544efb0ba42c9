#pragma once
// Each kind of configuration object has a function that names its members, once. Documents are read
// and written by it, and whatever else has to know them can follow it, too:
//
//   void members(auto& v, like<call_limits> auto& x) {
//     v("burst", x.burst, range{1, 1000000});
//   }
//
//   v.required(name, member, rule)  a document must have it
//   v.always(name, member, rule)    a document may lack it, but it is always written
//   v(name, member, rule)           it is written only where it differs from a new object's, so
//                                   that documents from before it existed stay canonical
//   v.check(holds, path, expected)  what the members before it must be together
//
// A rule (config_rules.hpp) says how a member is read and written. It either does so itself, or it
// has parse() and print() for the text that the member is in a document.
//
// Replicas of different releases apply the same log: whether a document is accepted must not
// change.

#include "adapters/json/json.hpp"
#include "adapters/octets/octets.hpp"
#include "messages/configuration/config_codec.hpp"

#include <boost/json.hpp>
#include <concepts>
#include <initializer_list>
#include <set>
#include <tuple>
#include <type_traits>
#include <utility>

namespace custos::cluster::codec {

namespace bj = boost::json;

inline error bad(const std::string& path, std::string_view expected) {
  return field_error(errc::invalid_argument, path, "expected " + std::string(expected));
}

template <class Rule>
concept text_rule = requires {
  &Rule::parse;
};

/// Errors of rules know no path: `path` gives it, when it is needed.
template <class T, text_rule Rule>
result<void> parse_into(T& out, std::string given, const Rule& rule, const auto& path) {
  auto value = rule.parse(std::move(given));
  if (!value)
    return field_error(errc::invalid_argument, path(), value.failure().message);
  out = *std::move(value);
  return {};
}

class reader {
public:
  explicit reader(json::object& from) : from_(from) {}

  void required(std::string_view name, auto& member, const auto& rule, std::string_view = {}) {
    if (outcome_)
      outcome_ = read(name, member, rule);
  }
  template <class Rule>
  void always(std::string_view name, auto& member, const Rule& rule, std::string_view = {}) {
    if (from_.has(name))
      required(name, member, rule);
    else if constexpr (!requires { Rule::null_is_unknown; })
      std::ignore = from_.optional_boolean(name); // null is as good as missing, and not unknown
  }
  void operator()(std::string_view name, auto& member, const auto& rule, std::string_view = {}) {
    always(name, member, rule);
  }
  /// For members that depend on each other in ways of their own: `how` reads and writes them.
  void own(auto& part, const auto& how) {
    if (outcome_)
      outcome_ = how.read(from_, part);
  }
  void check(bool holds, std::string_view path, std::string_view expected) {
    if (outcome_ && !holds)
      outcome_ = bad(from_.path() + std::string(path), expected);
  }
  /// No two objects of array `name` have the same `key`, which is at `path` in their documents.
  template <class T, class Key>
  void distinct(std::string_view name, const std::vector<T>& all, Key T::*key,
                std::string_view path, std::string_view expected) {
    std::set<Key> seen;
    for (std::size_t i = 0; i < all.size(); ++i)
      check(seen.insert(all[i].*key).second,
            "/" + std::string(name) + "/" + std::to_string(i) + std::string(path), expected);
  }
  /// For members that only other objects of this kind have.
  void without(std::initializer_list<std::string_view> names, std::string_view why) {
    for (const auto name : names)
      check(!from_.has(name), "/" + std::string(name), "no such member: " + std::string(why));
  }

  [[nodiscard]] result<void> outcome() && { return std::move(outcome_); }

private:
  template <class Rule>
  result<void> read(std::string_view name, auto& member, const Rule& rule) {
    if constexpr (text_rule<Rule>) {
      CUSTOS_TRY(auto given, from_.string(name, rule.bytes_max));
      return parse_into(member, std::move(given), rule,
                        [&] { return from_.path() + "/" + std::string(name); });
    } else {
      return rule.read(from_, name, member);
    }
  }

  json::object& from_;
  result<void> outcome_;
};

class writer {
public:
  /// `plain` is a new object in full, to leave out what is the same; nullptr: nothing is left out.
  explicit writer(const bj::object* plain) : plain_(plain) {}

  void required(std::string_view name, const auto& member, const auto& rule,
                std::string_view = {}) {
    out_[name] = value_of(member, rule);
  }
  void always(std::string_view name, const auto& member, const auto& rule, std::string_view = {}) {
    required(name, member, rule);
  }
  void operator()(std::string_view name, const auto& member, const auto& rule,
                  std::string_view = {}) {
    auto value = value_of(member, rule);
    const auto* const otherwise = plain_ == nullptr ? nullptr : plain_->if_contains(name);
    if (otherwise == nullptr || *otherwise != value)
      out_[name] = std::move(value);
  }
  void own(const auto& part, const auto& how) { how.write(out_, part); }
  void check(bool, std::string_view, std::string_view) const {}
  void distinct(std::string_view, const auto&, auto, std::string_view, std::string_view) const {}
  void without(std::initializer_list<std::string_view>, std::string_view) const {}

  [[nodiscard]] bj::object out() && { return std::move(out_); }

private:
  template <class Rule>
  static bj::value value_of(const auto& member, const Rule& rule) {
    if constexpr (text_rule<Rule>)
      return bj::value(rule.print(member));
    else
      return rule.write(member);
  }

  const bj::object* plain_;
  bj::object out_;
};

/// The usual description of an object. Others take its place where they depend on more than it.
struct by_members {
  void operator()(auto& v, auto& x) const { members(v, x); }
};

/// Documents of one kind of object. The file that has members() of T instantiates kind<T>.
template <class T, class Describe = by_members>
struct kind {
  static result<void> read(json::object& from, T& out, const Describe& describe = {});
  static bj::object write(const T& x, const Describe& describe = {});
};

template <class T, class Describe>
result<void> kind<T, Describe>::read(json::object& from, T& out, const Describe& describe) {
  reader v(from);
  describe(v, out);
  return std::move(v).outcome();
}

template <class T, class Describe>
bj::object kind<T, Describe>::write(const T& x, const Describe& describe) {
  const auto written = [&describe](const T& one, const bj::object* plain) {
    writer v(plain);
    describe(v, one);
    return std::move(v).out();
  };
  static const bj::object plain = written(T{}, nullptr);
  return written(x, &plain);
}

extern template struct kind<tpm_ca>;
extern template struct kind<endorsement_key>;
extern template struct kind<base_image>;
extern template struct kind<attestation_settings>;
extern template struct kind<key_provider>;
extern template struct kind<principal>;
extern template struct kind<host_binding>;
extern template struct kind<token_key>;
extern template struct kind<denial>;
extern template struct kind<data_key>;
extern template struct kind<host_group>;
extern template struct kind<access_rule>;
extern template struct kind<owner_rule>;
extern template struct kind<consumer_principal>;
extern template struct kind<cluster_version>;
extern template struct kind<host_boots>;
extern template struct kind<key_holder>;
extern template struct kind<key_revocation>;
extern template struct kind<withdrawal>;
extern template struct kind<rekey_record>;
extern template struct kind<host_quarantine>;
extern template struct kind<accepted_key>;
extern template struct kind<key_policy>;
extern template struct kind<software_source>;
extern template struct kind<software_ban>;
extern template struct kind<software_allowance>;
extern template struct kind<software_package>;

} // namespace custos::cluster::codec
