#pragma once
// Text on its way that may hold a secret among other things, as a body of HTTP does. Like
// wiped_bytes it is in ordinary memory, wiped when freed and when it grows. It is no std::string:
// that one keeps short texts in itself, where no allocator wipes them.

#include "messages/secrets/wiped_bytes.hpp"

#include <concepts>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace custos::crypto {

/// Thread rule: as a std::string.
class wiped_text {
public:
  using storage = std::vector<char, wiping_allocator<char>>;

  wiped_text() = default;
  /// A copy of whatever is text. What it is copied from is the caller's to wipe.
  template <class Text>
  requires(std::convertible_to<const Text&, std::string_view> &&
           !std::same_as<std::remove_cvref_t<Text>, wiped_text>)
      wiped_text(const Text& text) { // NOLINT: bodies are assigned from any text
    append(text);
  }
  explicit wiped_text(storage octets) : octets_(std::move(octets)) {}

  wiped_text& append(std::string_view text) {
    octets_.insert(octets_.end(), text.begin(), text.end());
    return *this;
  }
  void clear() { storage().swap(octets_); }

  [[nodiscard]] std::string_view view() const { return {octets_.data(), octets_.size()}; }
  operator std::string_view() const { return view(); } // NOLINT: readers take any text
  [[nodiscard]] const char* data() const { return octets_.data(); }
  [[nodiscard]] std::size_t size() const { return octets_.size(); }
  [[nodiscard]] bool empty() const { return octets_.empty(); }

  friend bool operator==(const wiped_text& a, const wiped_text& b) { return a.view() == b.view(); }

private:
  storage octets_;
};

} // namespace custos::crypto
