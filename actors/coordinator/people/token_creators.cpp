#include "actors/coordinator/people/token_creators.hpp"

namespace custos::coordinator {

namespace {

/// Returns what this name may do by password or by certificate, or nullopt if it has neither.
std::optional<privilege_set> rights_of_creator(const access_control& known,
                                               const std::string& name) {
  const auto user = known.users->user(name);
  const auto certified = known.certified ? known.certified->role_of(name) : std::string_view();
  if (!user && certified.empty())
    return std::nullopt;
  auto roles = user ? known.roles_of(*user) : std::vector<std::string>();
  if (!certified.empty())
    roles.emplace_back(certified);
  return known.users->may(roles);
}

bool may_create_token(privilege_set may, const host_tokens::redeemed& token) {
  if (!token.administrator.empty())
    return may.has(privilege::manage_users);
  return may.has(privilege::manage_inventory) &&
         (token.host_group.empty() || may.has(privilege::manage_kms_trust)) &&
         (!token.limits.vouches_for_tpm || may.has(privilege::configure_host_certificates));
}

} // namespace

result<token_limits> current_limits(const access_control& known,
                                    const host_tokens::redeemed& token) {
  auto out = token.limits;
  const auto may = rights_of_creator(known, token.creator);
  // An earlier release stored no creator, and only an identity provider knows its users' rights.
  const bool is_unknowable = token.creator.empty() || !known.issuers ||
                             !known.issuers->all().empty() ||
                             is_name_at(known.sign_in_issuer(), token.creator);
  if (token.is_completed || (!may && is_unknowable))
    return out;
  if (!may || !may_create_token(*may, token))
    return field_error(
        errc::forbidden, "/secret",
        "the creator of this token has lost the right to grant it. Ask for a new one");
  out.binds_no_tpm |= !may->has(privilege::manage_trusted_hosts);
  out.grants_no_access |= !may->has(privilege::manage_kms_trust);
  return out;
}

} // namespace custos::coordinator
