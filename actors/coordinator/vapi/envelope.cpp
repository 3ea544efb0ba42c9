#include "actors/coordinator/vapi/envelope.hpp"

#include <algorithm>

namespace custos::coordinator::vapi {

namespace {

/// The call is at depth 1, its params at depth 2, and their input at depth 3.
constexpr std::size_t input_depth = 3;

/// Returns the offset of the quote that closes the string which opens at `at`, or the text's size.
std::size_t closing_quote(std::string_view text, std::size_t at) {
  for (++at; at < text.size() && text[at] != '"'; ++at)
    if (text[at] == '\\')
      ++at;
  return std::min(at, text.size());
}

/// Returns the text between the braces of the input, or an empty view at the end of the call.
std::string_view input_in(std::string_view call) {
  std::size_t depth = 0;
  std::size_t begin = 0; // It stays 0 until the input opens.
  std::string_view last_string;
  for (std::size_t at = 0; at < call.size(); ++at) {
    const char c = call[at];
    if (c == '"') {
      const auto end = closing_quote(call, at);
      last_string = call.substr(at + 1, end - at - 1);
      at = end;
    } else if (c == '{' || c == '[') {
      if (++depth == input_depth && c == '{' && last_string == "input")
        begin = at + 1;
    } else if ((c == '}' || c == ']') && depth > 0) {
      if (depth == input_depth && begin != 0)
        return call.substr(begin, at - begin);
      --depth;
    }
  }
  return call.substr(call.size());
}

} // namespace

crypto::wiped_text envelope_of(std::string_view call, std::size_t bytes_max) {
  const auto input = input_in(call);
  crypto::wiped_text out;
  if (call.size() - input.size() > bytes_max)
    return out;
  const auto begin = static_cast<std::size_t>(input.data() - call.data());
  out.append(call.substr(0, begin)).append(call.substr(begin + input.size()));
  return out;
}

} // namespace custos::coordinator::vapi
