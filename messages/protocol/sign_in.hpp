#pragma once
// The OpenID Connect provider through which people sign in to the console.

#include "messages/protocol/document.hpp"

namespace custos::protocol {

inline constexpr const char* sign_in_path = "/api/custos/v1/sign-in";
inline constexpr std::size_t sign_in_bytes_max = 64U << 10U;
inline constexpr std::size_t sign_in_groups_max = 256;
inline constexpr std::size_t sign_in_text_bytes_max = 1024;

struct group_role {
  std::string group;
  std::string role; ///< administrator, operator or auditor
  friend bool operator==(const group_role&, const group_role&) = default;
};
BOOST_DESCRIBE_STRUCT(group_role, (), (group, role))

struct sign_in_setting {
  std::string issuer = {}; ///< It is empty if the site has no provider.
  std::string client_id = {};
  std::vector<group_role> groups = {};
  std::string label = {};        ///< The provider's name on the login page.
  std::string ca = {};           ///< PEM. If it is empty, the server's own CAs are trusted.
  std::string groups_claim = {}; ///< Default: "groups".
  std::string name_claim = {};   ///< Default: the first of preferred_username, email and sub.
  std::vector<std::string> scopes = {}; ///< They are requested in addition to the usual ones.
  friend bool operator==(const sign_in_setting&, const sign_in_setting&) = default;
};
BOOST_DESCRIBE_STRUCT(sign_in_setting, (),
                      (issuer, client_id, groups, label, ca, groups_claim, name_claim, scopes))

} // namespace custos::protocol
