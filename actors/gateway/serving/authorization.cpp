#include "actors/gateway/serving/authorization.hpp"

#include <strings.h>

namespace custos::gateway {

std::optional<std::string_view> credentials_of(std::string_view authorization,
                                               std::string_view scheme) {
  // The name of the scheme has no case (RFC 9110, 11.1).
  if (authorization.size() <= scheme.size() + 1 || authorization[scheme.size()] != ' ' ||
      strncasecmp(authorization.data(), scheme.data(), scheme.size()) != 0)
    return std::nullopt;
  return authorization.substr(scheme.size() + 1);
}

} // namespace custos::gateway
