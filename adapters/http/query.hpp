#pragma once
// Parameters of a GET that are sets: "?state=a&state=b". A request holds their values as one text,
// a line each; no single value has a line break (control characters are refused), so who expects
// one value takes none of these for it. Other methods give each parameter once.

#include "adapters/http/http.hpp"

namespace custos::http {

inline constexpr char between_values = '\n';

/// Adds the parameters in the part of a URL after '?' to a request whose method is set. Fails if
/// they are malformed or too many.
result<void> add_parameters(request& to, std::string_view query);

/// All values of a parameter, in order; empty if it was not given.
inline std::vector<std::string> values_of(const request& r, std::string_view name) {
  std::vector<std::string> out;
  const auto found = r.query.find(name);
  if (found == r.query.end())
    return out;
  std::string_view rest = found->second;
  for (;;) {
    const auto end = rest.find(between_values);
    out.emplace_back(rest.substr(0, end));
    if (end == std::string_view::npos)
      return out;
    rest.remove_prefix(end + 1);
  }
}

} // namespace custos::http
