#include "actors/coordinator/callers/callers.hpp"

#include "actors/gateway/serving/authorization.hpp"

namespace custos::coordinator {

namespace {

error unauthenticated(std::string field, std::string message) {
  return field_error(errc::unauthenticated, std::move(field), std::move(message));
}

} // namespace

result<caller> callers::by_session(std::string_view id, std::int64_t now) const {
  const auto session = known_.sessions->use(id, now);
  const auto user = session ? known_.users->user(session->user)
                            : result<local_user>(make_error(errc::not_found, ""));
  if (!user)
    return unauthenticated(std::string(session_header),
                           "the session has ended, or there never was one");
  return caller{user->name, known_.users->may(user->roles)};
}

result<caller> callers::by_token(std::string_view authorization, std::int64_t now) const {
  const auto token = gateway::credentials_of(authorization, "Bearer");
  if (!token)
    return unauthenticated("Authorization", "expected a bearer token; a password makes a session: "
                                            "POST /api/session");
  CUSTOS_TRY(const auto found, known_.issuers->bearer_of(*token, now));
  return caller{found.name, known_.users->may(found.roles)};
}

result<caller> callers::who(const http::request& request, std::int64_t now) const {
  if (const auto id = request.header_value(session_header); !id.empty())
    return by_session(id, now);
  if (const auto said = request.header_value("Authorization"); !said.empty())
    return by_token(said, now);
  if (!request.peer)
    return unauthenticated("client certificate", "expected one, or a session or a bearer token");
  CUSTOS_TRY(const auto found, peers_.principal_of(request.peer, *certified_(), now));
  const auto role = found.may == custos::role::administrator ? trusted_admin_role : auditor_role;
  return caller{found.name, *built_in_privileges(role)};
}

std::optional<error> refusal_of(const caller& who, const requirement& needed) {
  if (needed.how == requirement::kind::privileged && !who.may.has(needed.what))
    return make_error(errc::forbidden,
                      "expected the privilege " + std::string(to_string(needed.what)));
  return std::nullopt;
}

} // namespace custos::coordinator
