#pragma once
// What members of configuration documents can be: rules for members() (config_members.hpp).

#include "adapters/crypto/x509.hpp"
#include "messages/configuration/config_members.hpp"

namespace custos::cluster::codec {

inline constexpr std::size_t pem_bytes_max = 64U << 10U;
inline constexpr std::size_t reason_bytes_max = 512;

/// Exactly one certificate in PEM.
result<crypto::certificate> read_certificate(const std::string& pem);

// ---- one text ----------------------------------------------------------------------------------

struct text {
  std::size_t bytes_max = 0;
  bool (*valid)(std::string_view) = nullptr;
  std::string_view expected = {};

  [[nodiscard]] result<std::string> parse(std::string given) const {
    if (valid != nullptr && !valid(given))
      return bad("", expected);
    return given;
  }
  static std::string print(const std::string& x) { return x; }
};

inline bool is_not_empty(std::string_view given) {
  return !given.empty();
}
/// ASCII letters, digits and `marks`, but nothing else.
bool is_spelled_with(std::string_view marks, std::string_view given);

/// One of a few words, each with its value.
template <class T, std::size_t N>
struct words {
  std::pair<std::string_view, T> all[N];
  std::size_t bytes_max = 32;

  /// "a", "b" or "c"
  [[nodiscard]] std::string list() const {
    std::string out;
    for (std::size_t i = 0; i < N; ++i)
      out.append(i == 0 ? "\"" : i + 1 == N ? " or \"" : ", \"").append(all[i].first).append("\"");
    return out;
  }
  [[nodiscard]] result<T> parse(const std::string& given) const {
    for (const auto& [word, value] : all)
      if (word == given)
        return value;
    return bad("", list());
  }
  [[nodiscard]] std::string_view print(const T& x) const {
    for (const auto& [word, value] : all)
      if (value == x)
        return word;
    return all[0].first;
  }
};

/// Octets in hex. Null is refused here, though other members may be null: the first release did so.
struct hex {
  static constexpr bool null_is_unknown = true;
  std::size_t octets_max = 0;
  std::size_t bytes_max = 2 * octets_max;

  static result<bytes> parse(const std::string& given);
  static std::string print(const bytes& x) { return crypto::hex(x); }
};

/// Exactly so many octets in hex.
struct digest {
  static constexpr bool null_is_unknown = true;
  std::size_t octets = 32;
  std::size_t bytes_max = 2 * octets;

  [[nodiscard]] result<bytes> parse(const std::string& given) const;
  static std::string print(const bytes& x) { return crypto::hex(x); }
};

/// One certificate in PEM, kept as DER.
struct certificate_pem {
  static constexpr std::size_t bytes_max = pem_bytes_max;

  static result<bytes> parse(const std::string& given);
  static std::string print(const bytes& der);
};

/// A public key in PEM, kept as SubjectPublicKeyInfo.
struct public_key_pem {
  static constexpr std::size_t bytes_max = pem_bytes_max;

  static result<bytes> parse(const std::string& given);
  static std::string print(const bytes& spki);
};

// ---- anything else -----------------------------------------------------------------------------

struct flag {
  static result<void> read(json::object& o, std::string_view name, bool& out) {
    CUSTOS_TRY(out, o.boolean(name));
    return {};
  }
  static bj::value write(bool x) { return x; }
};

struct range {
  std::int64_t min = 0;
  std::int64_t max = 0;

  template <std::integral N>
  result<void> read(json::object& o, std::string_view name, N& out) const {
    CUSTOS_TRY(const auto number, o.integer(name, min, max));
    out = static_cast<N>(number);
    return {};
  }
  template <std::integral N>
  result<void> read(json::object& o, std::string_view name, std::optional<N>& out) const {
    return read(o, name, out.emplace());
  }
  static bj::value write(std::integral auto x) { return x; }
  template <std::integral N>
  static bj::value write(const std::optional<N>& x) {
    return x ? bj::value(*x) : bj::value();
  }
};

/// Octets sealed by a node; whether they open is known where they are used.
struct sealed {
  static result<void> read(json::object& o, std::string_view name, bytes& out);
  static result<void> read(json::object& o, std::string_view name, sealed_secret& out) {
    return read(o, name, out.sealed);
  }
  static bj::value write(const bytes& x) { return bj::value(crypto::base64url(x)); }
  static bj::value write(const sealed_secret& x) { return write(x.sealed); }
};

/// An array of texts, each by the same rule.
template <text_rule Rule>
struct texts {
  std::size_t most = 0;
  std::string_view least = {}; ///< expected instead of an empty array; empty: that is fine
  std::string_view once = {};  ///< expected instead of a repetition; empty: that is fine
  Rule item = {};

  template <class T>
  result<void> read(json::object& o, std::string_view name, std::vector<T>& out) const {
    CUSTOS_TRY(const auto items, o.array(name, most));
    const auto path = o.path() + "/" + std::string(name);
    if (items.empty() && !least.empty())
      return bad(path, least);
    std::set<T> seen;
    for (std::size_t i = 0; i < items.size(); ++i) {
      const auto here = [&path, i] { return path + "/" + std::to_string(i); };
      CUSTOS_TRY(auto given, items[i].as_string(item.bytes_max));
      CUSTOS_CHECK(parse_into(out.emplace_back(), std::move(given), item, here));
      if (!once.empty() && !seen.insert(out.back()).second)
        return bad(here(), once);
    }
    return {};
  }
  template <class T>
  bj::value write(const std::vector<T>& all) const {
    bj::array out;
    out.reserve(all.size());
    for (const auto& x : all)
      out.emplace_back(item.print(x));
    return out;
  }
};

/// A member that earlier releases do not know. They refuse it even if it is null, and so must we.
template <class Rule>
struct newer : Rule {
  static constexpr bool null_is_unknown = true;
};
template <class Rule>
newer(Rule) -> newer<Rule>;

inline constexpr newer<texts<hex>> initrd_digests{{1024, {}, "each digest once", {64}}};

/// An object in an object.
template <class Describe = by_members>
struct part {
  template <class T>
  static result<void> read(json::object& o, std::string_view name, T& out) {
    CUSTOS_TRY(auto child, o.child(name));
    CUSTOS_CHECK(kind<T, Describe>::read(child, out));
    return child.finish();
  }
  template <class T>
  static result<void> read(json::object& o, std::string_view name, std::optional<T>& out) {
    return read(o, name, out.emplace());
  }
  template <class T>
  static bj::value write(const T& x) {
    return kind<T, Describe>::write(x);
  }
  template <class T>
  static bj::value write(const std::optional<T>& x) {
    return x ? write(*x) : bj::value();
  }
};

/// An array of objects.
template <class Describe = by_members>
struct parts {
  std::size_t most = 0;
  std::string_view least = {}; ///< as in texts
  Describe describe = {};

  template <class T>
  result<void> read(json::object& o, std::string_view name, std::vector<T>& out) const {
    CUSTOS_TRY(const auto items, o.array(name, most));
    if (items.empty() && !least.empty())
      return bad(o.path() + "/" + std::string(name), least);
    out.reserve(items.size());
    for (const auto& item : items) {
      CUSTOS_TRY(auto one, item.as_object());
      CUSTOS_CHECK(kind<T, Describe>::read(one, out.emplace_back(), describe));
      CUSTOS_CHECK(one.finish());
    }
    return {};
  }
  template <class T>
  bj::value write(const std::vector<T>& all) const {
    bj::array out;
    out.reserve(all.size());
    for (const auto& x : all)
      out.emplace_back(kind<T, Describe>::write(x, describe));
    return out;
  }
};

} // namespace custos::cluster::codec
