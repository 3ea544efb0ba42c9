#include "actors/coordinator/people/callers.hpp"

#include "actors/gateway/serving/authorization.hpp"
#include "messages/causes.hpp"

namespace custos::coordinator {

namespace {

error unauthenticated(std::string field, std::string message) {
  return field_error(errc::unauthenticated, std::move(field), std::move(message));
}

} // namespace

std::vector<std::string> access_control::roles_of(const local_user& user) const {
  if (!user.has_login)
    return user.roles;
  const auto role = certified->role_of(user.name);
  return role.empty() ? std::vector<std::string>() : std::vector{std::string(role)};
}

result<void> access_control::check_may_have_session(const local_user& user) const {
  if (user.has_login && roles_of(user).empty())
    return unauthenticated("",
                           "the access of " + user.name + " has ended. Ask for a new invitation");
  if (user.factor || !users->requires_second_factor())
    return {};
  return unauthenticated(
      "", "this site requires a second factor, and " + user.name + " has none. " +
              (user.has_login ? "Run `custos password`"
                              : "Ask an administrator to run `custos user second-factor`"));
}

result<privilege_set> access_control::privileges_of(const login_session& session) const {
  if (session.is_from_provider())
    return users->may({session.origin.role});
  CUSTOS_TRY(const auto found, users->user(session.user));
  CUSTOS_CHECK(check_may_have_session(found));
  return users->may(roles_of(found));
}

result<caller> callers::by_session(std::string_view id, std::int64_t now) const {
  const auto session = known_.sessions->use(id, now);
  const auto may = known_.privileges_of(session.value_or(login_session()));
  if (!session || !may)
    return unauthenticated(std::string(session_header),
                           "the session has ended, or there never was one");
  const auto user = known_.users->user(session->user);
  return caller{session->user, *may, session->is_from_provider() || (user && user->factor)};
}

result<caller> callers::by_token(std::string_view authorization, std::int64_t now) const {
  const auto token = gateway::credentials_of(authorization, "Bearer");
  if (!token)
    return unauthenticated("Authorization", "expected a bearer token; a password makes a session: "
                                            "POST /api/session");
  CUSTOS_TRY(const auto found, known_.issuers->bearer_of(*token, now));
  return caller{found.name, known_.users->may(found.roles), true};
}

result<caller> callers::who(const http::request& request, std::int64_t now) const {
  if (const auto id = request.header_value(session_header); !id.empty())
    return by_session(id, now);
  if (const auto said = request.header_value("Authorization"); !said.empty())
    return by_token(said, now);
  if (!request.peer)
    return unauthenticated("client certificate", "expected one, or a session or a bearer token");
  CUSTOS_TRY(const auto found, peers_.principal_of(request.peer, *certified_(), now));
  CUSTOS_CHECK(known_.keys->admit(request.peer, now));
  auto role = found.may == custos::role::administrator ? trusted_admin_role : auditor_role;
  if (known_.certified && known_.certified->role_of(found.name) == operator_role)
    role = operator_role;
  return caller{found.name, *built_in_privileges(role),
                known_.keys->is_unlocked(request.peer, now)};
}

std::optional<error> refusal_of(const caller& who, const requirement& needed) {
  if (needed.admits_operators && who.may.has(privilege::approve_hosts))
    return std::nullopt;
  if (needed.how == requirement::kind::privileged && !who.may.has(needed.what))
    return caused_by(
        cause::missing_privilege,
        make_error(errc::forbidden,
                   "expected the privilege " + std::string(to_string(needed.what)) +
                       (needed.admits_operators ? ", or the operators' Custos.ApproveHosts" : "")));
  return std::nullopt;
}

} // namespace custos::coordinator
