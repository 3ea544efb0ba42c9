#include "adapters/text/invisible.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace custos::text {

std::string with_invisible_shown(std::string_view text) {
  constexpr auto escapes =
      std::to_array<std::pair<std::string_view, std::string_view>>({{"\xC2\xA0", "\\u00a0"},
                                                                    {"\xC2\xAD", "\\u00ad"},
                                                                    {"\xE2\x80\x8B", "\\u200b"},
                                                                    {"\xE2\x80\x8C", "\\u200c"},
                                                                    {"\xE2\x80\x8D", "\\u200d"},
                                                                    {"\xE2\x80\xAF", "\\u202f"},
                                                                    {"\xE2\x81\xA0", "\\u2060"},
                                                                    {"\xEF\xBB\xBF", "\\ufeff"}});
  std::string out;
  while (!text.empty()) {
    const auto* const found = std::ranges::find_if(
        escapes, [text](const auto& one) { return text.starts_with(one.first); });
    out += found == escapes.end() ? text.substr(0, 1) : found->second;
    text.remove_prefix(found == escapes.end() ? 1 : found->first.size());
  }
  return out;
}

} // namespace custos::text
