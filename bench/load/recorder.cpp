#include "bench/load/recorder.hpp"

#include <algorithm>
#include <cassert>

namespace custos::load {

namespace {

using counter = std::atomic<std::uint64_t>;

/// One more, where only this thread writes: no processor has to ask the others.
void count_one(counter& c) {
  c.store(c.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
}

/// Reasons become names in JSON and words in a terminal, and may hold what a server said.
char plain_character(char c) {
  return c >= ' ' && c <= '~' && c != '"' && c != '\\' ? c : '?';
}

struct reason {
  std::array<char, recorder::reason_bytes_max> text{};
  std::size_t size = 0;
  counter count = 0;

  [[nodiscard]] std::string_view name() const { return {text.data(), size}; }
};

} // namespace

std::string_view name_of(operation what) {
  static constexpr std::array<std::string_view, operations_max> names = {
      "connect", "enrol", "attest", "key", "boot", "request", "fan-out"};
  static_assert(!names.back().empty(), "an operation has no name");
  return names.at(static_cast<std::size_t>(what));
}

std::uint64_t tally::failures() const {
  std::uint64_t sum = 0;
  for (const auto& [reason, count] : errors)
    sum += count;
  return sum;
}

void tally::merge(const tally& other) {
  latency.merge(other.latency);
  for (const auto& [reason, count] : other.errors)
    errors[reason] += count;
}

void tally::subtract(const tally& earlier) {
  latency.subtract(earlier.latency);
  for (const auto& [reason, count] : earlier.errors) {
    const auto now = errors.find(reason);
    assert(now != errors.end() && now->second >= count);
    now->second -= count;
    if (now->second == 0)
      errors.erase(now);
  }
}

struct recorder::counters {
  std::array<counter, histogram::buckets_max> latency{};
  /// Those in use have a text that does not change any more; the last one is for all others.
  std::array<reason, reasons_max> reasons{};
  std::atomic<std::size_t> reasons_in_use = 0;
  counter other = 0;

  counter& counter_of(std::string_view text);
};

counter& recorder::counters::counter_of(std::string_view text) {
  std::array<char, reason_bytes_max> wanted{};
  const auto size = std::min(text.size(), wanted.size());
  std::transform(text.begin(), text.begin() + static_cast<std::ptrdiff_t>(size), wanted.begin(),
                 plain_character);
  const auto used = reasons_in_use.load(std::memory_order_relaxed);
  for (std::size_t i = 0; i < used; ++i)
    if (reasons[i].name() == std::string_view(wanted.data(), size))
      return reasons[i].count;
  if (used == reasons.size())
    return other;
  reasons[used].text = wanted;
  reasons[used].size = size;
  // Whoever sees the new number sees the text.
  reasons_in_use.store(used + 1, std::memory_order_release);
  return reasons[used].count;
}

recorder::recorder() {
  for (auto& c : of_)
    c = std::make_unique<counters>();
}

recorder::~recorder() = default;

void recorder::done(operation what, std::chrono::nanoseconds latency) {
  count_one(of_.at(static_cast<std::size_t>(what))->latency[histogram::index_of(latency)]);
}

void recorder::failed(operation what, std::string_view reason) {
  count_one(of_.at(static_cast<std::size_t>(what))->counter_of(reason));
}

tallies recorder::read() const {
  tallies out;
  for (std::size_t o = 0; o < operations_max; ++o) {
    const auto& from = *of_[o];
    for (std::size_t i = 0; i < from.latency.size(); ++i)
      out[o].latency.add_at(i, from.latency[i].load(std::memory_order_relaxed));
    const auto used = from.reasons_in_use.load(std::memory_order_acquire);
    for (std::size_t i = 0; i < used; ++i)
      if (const auto n = from.reasons[i].count.load(std::memory_order_relaxed); n > 0)
        out[o].errors[std::string(from.reasons[i].name())] += n;
    if (const auto n = from.other.load(std::memory_order_relaxed); n > 0)
      out[o].errors["other"] += n;
  }
  return out;
}

} // namespace custos::load
