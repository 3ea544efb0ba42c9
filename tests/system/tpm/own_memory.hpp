#pragma once
// Looks for secrets that should be gone in the memory of the test itself.

#include "messages/bytes.hpp"

#include <cstdio>
#include <cstring>
#include <fstream>
#include <string>

namespace custos::test {

/// What to look for, octet by octet inverted, so that the search does not find itself.
inline bytes inverted(byte_view secret) {
  bytes out;
  for (const auto octet : secret)
    out.push_back(static_cast<std::uint8_t>(~octet));
  return out;
}

/// How often these octets are anywhere in the memory that this process may write.
inline std::size_t copies_in_memory(const bytes& inverted) {
  std::size_t found = 0;
  std::ifstream maps("/proc/self/maps");
  for (std::string line; std::getline(maps, line);) {
    std::uintptr_t first = 0;
    std::uintptr_t end = 0;
    char writable = '-';
    if (std::sscanf(line.c_str(), "%lx-%lx r%c", &first, &end, &writable) != 3 || writable != 'w')
      continue;
    const auto* at = reinterpret_cast<const std::uint8_t*>(first);                         // NOLINT
    const auto* const last = reinterpret_cast<const std::uint8_t*>(end) - inverted.size(); // NOLINT
    const int begins_with = static_cast<std::uint8_t>(~inverted.front());
    while (at <= last) {
      at = static_cast<const std::uint8_t*>(
          std::memchr(at, begins_with, static_cast<std::size_t>(last - at) + 1));
      if (at == nullptr)
        break;
      std::size_t same = 1;
      while (same < inverted.size() && (at[same] ^ inverted[same]) == 0xFF)
        ++same;
      found += same == inverted.size() ? 1 : 0;
      ++at;
    }
  }
  return found;
}

} // namespace custos::test
