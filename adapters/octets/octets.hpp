#pragma once
// Reads and writes binary records, in either byte order. A record that is written the same way as
// it is read has one function that lists its parts, for both directions:
//
//   void parts(auto& v, like<question_parcel> auto& p) {
//     v(p.id, p.kind, p.patience_ms, sized(p.body, body_bytes_max));
//   }
//
// A number has the width of its type there. number() and part() take the width as an argument.

#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <algorithm>
#include <array>
#include <boost/endian/conversion.hpp>
#include <concepts>
#include <limits>
#include <type_traits>

namespace custos {

using byte_order = boost::endian::order;

/// Returns the number that up to eight bytes encode, or 0 if there are none.
template <byte_order Order = byte_order::big>
std::uint64_t decode_number(byte_view encoded) {
  std::uint64_t out = 0;
  for (std::size_t i = 0; i < encoded.size(); ++i)
    out = out << 8U | encoded[Order == byte_order::big ? i : encoded.size() - 1 - i];
  return out;
}

/// Returns the `Width` least significant bytes of `value`.
template <std::size_t Width, byte_order Order = byte_order::big>
std::array<std::uint8_t, Width> encode_number(std::uint64_t value) {
  std::array<std::uint8_t, Width> out{};
  boost::endian::endian_store<std::uint64_t, Width, Order>(out.data(), value);
  return out;
}

/// Matches `Of` and `const Of`, so that the same function serves readers and writers.
template <class T, class Of>
concept like = std::same_as<std::remove_const_t<T>, Of>;

template <class T>
concept integer_or_enum = std::integral<T> || std::is_enum_v<T>;

/// Bytes or text that follow their length, a number of type N. For any other list it stands for the
/// length alone, and the elements are parts of their own.
template <class N, class List>
struct sized_part {
  List list; ///< or a reference to it
  std::size_t size_max;
};
template <class N = std::uint32_t, class List>
sized_part<N, List> sized(List&& list, std::size_t size_max = std::numeric_limits<N>::max()) {
  return {std::forward<List>(list), size_max};
}

/// Constructs the alternative with this number, counted from 1. Returns false if there is none.
template <class... T>
bool emplace_number(std::variant<T...>& out, std::size_t number) {
  std::size_t i = 0;
  return ((++i == number && (out.template emplace<T>(), true)) || ...);
}

/// Appends to ordinary memory that is not wiped. For secrets, use fields.hpp.
template <byte_order Order>
class basic_octet_writer {
public:
  basic_octet_writer() = default;
  explicit basic_octet_writer(std::size_t reserved_bytes) { out_.reserve(reserved_bytes); }

  /// Appends the `width` least significant bytes of `value`; `width` is at most 8.
  basic_octet_writer& number(std::uint64_t value, std::size_t width) {
    for (std::size_t i = 0; i < width; ++i)
      out_.push_back(
          static_cast<std::uint8_t>(value >> 8 * (Order == byte_order::big ? width - 1 - i : i)));
    return *this;
  }
  basic_octet_writer& octets(byte_view value) {
    out_.insert(out_.end(), value.begin(), value.end());
    return *this;
  }
  /// Appends the length of `value` in `width` bytes, and then `value`.
  basic_octet_writer& part(byte_view value, std::size_t width) {
    return number(value.size(), width).octets(value);
  }

  void operator()(const auto&... parts) { (put(parts), ...); }
  /// Appends the last part of a record, which has no length.
  void rest(byte_view value) { octets(value); }
  void ignore_rest() const {}
  void check(bool) const {}

  [[nodiscard]] const bytes& view() const { return out_; }
  [[nodiscard]] bytes take() { return std::move(out_); }

private:
  void put(integer_or_enum auto n) { number(static_cast<std::uint64_t>(n), sizeof(n)); }
  void put(byte_view value) { octets(value); }
  template <class N, class List>
  void put(const sized_part<N, List>& one) {
    assert(one.list.size() <= std::numeric_limits<N>::max());
    put(static_cast<N>(one.list.size()));
    if constexpr (std::convertible_to<List, std::string_view>)
      octets(as_bytes(one.list));
    else if constexpr (std::convertible_to<List, byte_view>)
      octets(one.list);
  }

  bytes out_;
};

/// Reads from the front of bytes that may end anywhere. After the first failure every number is
/// zero and every view is empty, so a caller may read several parts and check once.
/// The reads are forced inline, because the parsers of event logs and IMA lists are hot paths.
template <byte_order Order>
class basic_octet_reader {
public:
  /// `what` names the record in error messages. The reader owns neither argument.
  explicit basic_octet_reader(byte_view input, std::string_view what = {})
      : rest_(input), size_(input.size()), what_(what) {}

  /// Returns the next `size` bytes. Every other read goes through this bounds check.
  [[gnu::always_inline]] byte_view take(std::size_t size) {
    if (size > rest_.size()) {
      fail_expecting("more octets");
      return {};
    }
    const auto out = rest_.first(size);
    rest_ = rest_.subspan(size);
    return out;
  }
  /// Reads a number of `width` bytes; `width` is at most 8.
  std::uint64_t number(std::size_t width) { return decode_number<Order>(take(width)); }
  /// Reads a length of `width` bytes, and returns that many bytes.
  byte_view part(std::size_t width) { return take(number(width)); }

  /// Reads the parts in order, and returns ok().
  [[gnu::always_inline]] bool operator()(auto&&... parts) {
    (get(parts), ...);
    return ok();
  }
  /// Reads the parts, and names this field in errors about them or about later checks.
  void field(std::string_view name, auto&&... parts) {
    field_ = name;
    (get(parts), ...);
  }
  void rest(bytes& out) { out = to_bytes(take(left())); }
  void ignore_rest() { rest_ = {}; }

  /// Fails with errc::malformed unless the condition holds.
  void check(bool holds, std::string_view expected = {}) {
    if (!holds)
      fail_expecting(expected);
  }
  /// Fails with errc::unsupported for a number that a later version of the program may define.
  void know(bool is_known, integer_or_enum auto n) {
    if (!is_known)
      fail(errc::unsupported, std::string(field_) + " " + std::to_string(static_cast<unsigned>(n)) +
                                  " is of a later version of the program");
  }

  /// Returns the number of bytes consumed. A failure consumes all of them.
  [[nodiscard]] std::size_t offset() const { return size_ - left(); }
  [[nodiscard]] std::size_t left() const { return rest_.size(); }
  [[nodiscard]] bool ok() const { return !failure_; }
  /// Returns the first failure, if there was one.
  [[nodiscard]] result<void> status() const {
    return failure_ ? result<void>(*failure_) : result<void>();
  }
  /// Returns status(), but also fails if any bytes are left.
  [[nodiscard]] result<void> finish() {
    field_ = {};
    check(rest_.empty(), "nothing behind it");
    return status();
  }

private:
  void fail(errc code, const std::string& message) {
    if (!failure_)
      failure_ = field_error(code, std::string(field_), std::string(what_) + ": " + message);
    rest_ = {};
  }
  // These two are cold so that building a message does not keep the reads from being inlined.
  [[gnu::cold]] void fail_expecting(std::string_view expected) {
    fail(errc::malformed, std::string("expected ").append(expected));
  }
  [[gnu::cold]] void fail_above(std::size_t size_max) {
    fail_expecting("at most " + std::to_string(size_max) + " octets");
  }

  template <integer_or_enum T>
  [[gnu::always_inline]] void get(T& n) {
    const auto read = take(sizeof(T));
    n = static_cast<T>(
        read.empty() ? 0
                     : boost::endian::endian_load<std::uint64_t, sizeof(T), Order>(read.data()));
  }
  void get(bool& flag) {
    const auto n = number(1);
    check(n <= 1, "0 or 1");
    flag = n == 1;
  }
  template <std::size_t N>
  void get(std::array<std::uint8_t, N>& out) {
    std::ranges::copy(take(N), out.begin());
  }
  template <class N, class List>
  [[gnu::always_inline]] void get(const sized_part<N, List&>& one) {
    N size = 0;
    get(size);
    if (size > one.size_max) {
      fail_above(one.size_max);
      size = 0;
    }
    if constexpr (std::convertible_to<List, std::string_view>)
      one.list = as_text(take(size));
    else if constexpr (std::same_as<List, bytes>)
      one.list = to_bytes(take(size));
    else if constexpr (std::same_as<List, byte_view>)
      one.list = take(size);
    else
      one.list.resize(size);
  }

  byte_view rest_;
  std::size_t size_;
  std::string_view what_;
  std::string_view field_;
  std::optional<error> failure_;
};

/// Our own formats and the TPM's are big-endian. Those of UEFI and Linux are little-endian.
using octet_reader = basic_octet_reader<byte_order::big>;
using octet_writer = basic_octet_writer<byte_order::big>;
using little_endian_reader = basic_octet_reader<byte_order::little>;
using little_endian_writer = basic_octet_writer<byte_order::little>;

} // namespace custos
