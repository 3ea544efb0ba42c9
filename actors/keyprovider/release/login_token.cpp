#include "actors/keyprovider/release/login_token.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/refusal.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::keyprovider {

result<login_token_issued> make_login_token(const token_facts& host, const std::string& audience,
                                            std::string_view id, const config_snapshot& config,
                                            const jose::signer& by, std::int64_t now) {
  boost::json::array groups;
  for (const auto& [name, group] : config.host_groups)
    if (std::ranges::binary_search(group.login_audiences, audience) &&
        protocol::is_member(group, host.host))
      groups.emplace_back(name);
  if (groups.empty()) {
    std::string message = "no host group of ";
    message.append(host.host).append(" allows the audience ").append(audience);
    message += "; an administrator can allow it with `custos host-group set --login-audiences`";
    // The check does not start with "gate-", because agents would then discard their token.
    return refusal(errc::forbidden, "login-audience", std::move(message));
  }
  const auto image = config.base_images.find(host.image);
  const auto expires = std::min(now + login_token_life_s, host.expires);
  const boost::json::object claims{
      {"iss", host.issuer},
      {"sub", host.host},
      {"aud", audience},
      {"iat", now},
      {"nbf", now},
      {"exp", expires},
      {"jti", id},
      {"groups", std::move(groups)},
      {"image", image == config.base_images.end() ? host.image : image_name(image->second)},
      {"image_version", host.image_version},
      {"status", host.findings.empty() ? "affirming" : "warning"}};
  CUSTOS_TRY(auto token, jose::sign(by.key, by.alg, by.kid, attestation::login_token_type,
                                    boost::json::serialize(claims)));
  return login_token_issued{std::move(token), expires};
}

} // namespace custos::keyprovider
