#include "actors/coordinator/people/stream_access.hpp"

#include "actors/gateway/serving/authorization.hpp"

#include <utility>

namespace custos::coordinator {

stream_access::stream_access(const http::request& request, privilege needed,
                             std::vector<crypto::certificate> anchors, access_control known)
    : needed_(needed), known_(std::move(known)),
      callers_(
          std::move(anchors), [all = known_.certified] { return all->principals(); }, known_) {
  credentials_.peer = request.peer;
  for (const auto name : {session_header, std::string_view("Authorization")})
    credentials_.headers.push_back({std::string(name), std::string(request.header_value(name))});
}

privilege_set stream_access::privileges_of_session(std::int64_t now) const {
  const auto session = known_.sessions->find(credentials_.header_value(session_header), now);
  if (!session)
    return {};
  const auto may = known_.privileges_of(*session);
  return may ? *may : privilege_set();
}

privilege_set stream_access::privileges_of_token(std::int64_t now) {
  // Thousands of events can come at once, so the signature is verified once a second at most.
  if (std::exchange(token_verified_at_, now) != now) {
    token_roles_.clear();
    const auto header = credentials_.header_value("Authorization");
    if (const auto token = gateway::credentials_of(header, "Bearer"))
      if (auto bearer = known_.issuers->bearer_of(*token, now))
        token_roles_ = std::move(bearer->roles);
  }
  return known_.users->may(token_roles_);
}

bool stream_access::holds(std::int64_t now) {
  if (!credentials_.header_value(session_header).empty())
    return privileges_of_session(now).has(needed_);
  if (!credentials_.header_value("Authorization").empty())
    return privileges_of_token(now).has(needed_);
  const auto certified = callers_.who(credentials_, now);
  return certified && certified->may.has(needed_);
}

} // namespace custos::coordinator
