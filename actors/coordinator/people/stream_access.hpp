#pragma once
// Checks again and again whether the caller of an open stream still has access.
//
// Thread rule: one thread at a time.

#include "actors/coordinator/people/callers.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace custos::coordinator {

class stream_access {
public:
  /// Keeps the credentials of `request`. `anchors` and `known` are those that admitted the caller.
  stream_access(const http::request& request, privilege needed,
                std::vector<crypto::certificate> anchors, access_control known);

  /// Returns whether the credentials are valid at `now` and carry the privilege. The check does not
  /// keep a session alive.
  bool holds(std::int64_t now);

private:
  [[nodiscard]] privilege_set privileges_of_session(std::int64_t now) const;
  privilege_set privileges_of_token(std::int64_t now);

  http::request credentials_;
  privilege needed_;
  access_control known_;
  callers callers_;
  std::optional<std::int64_t> token_verified_at_;
  std::vector<std::string> token_roles_;
};

} // namespace custos::coordinator
