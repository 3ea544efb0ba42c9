#pragma once
// What this room signs, seals and hashes, octet by octet. Numbers are in network byte order.

#include "messages/bytes.hpp"

#include <utility>

namespace custos::attestation {

class octet_writer {
public:
  explicit octet_writer(std::size_t bytes_usual = 0) { out_.reserve(bytes_usual); }

  octet_writer& number(std::uint64_t value, unsigned octets) {
    for (unsigned i = octets; i > 0; --i)
      out_.push_back(static_cast<std::uint8_t>(value >> (8 * (i - 1))));
    return *this;
  }
  octet_writer& octets(byte_view value) {
    out_.insert(out_.end(), value.begin(), value.end());
    return *this;
  }
  /// The octets behind their length.
  octet_writer& part(byte_view value, unsigned length_octets) {
    return number(value.size(), length_octets).octets(value);
  }
  [[nodiscard]] const bytes& view() const { return out_; }
  [[nodiscard]] bytes take() { return std::move(out_); }

private:
  bytes out_;
};

/// Gives zeros and remembers it when there is less than what is asked for.
class octet_reader {
public:
  explicit octet_reader(byte_view in) : in_(in) {}

  std::uint64_t number(unsigned octets) {
    std::uint64_t out = 0;
    for (const auto b : this->octets(octets))
      out = out << 8U | b;
    return out;
  }
  byte_view octets(std::size_t n) {
    complete_ = complete_ && n <= in_.size();
    if (!complete_)
      return {};
    const auto out = in_.first(n);
    in_ = in_.subspan(n);
    return out;
  }
  [[nodiscard]] bool complete() const { return complete_; }
  [[nodiscard]] bool finished() const { return complete_ && in_.empty(); }

private:
  byte_view in_;
  bool complete_ = true;
};

} // namespace custos::attestation
