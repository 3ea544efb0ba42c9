#pragma once
// Who calls the coordinator: by session, bearer token or client certificate. What is said in a
// header counts before the certificate, and is no one's if it does not hold.

#include "actors/coordinator/people/accounts.hpp"
#include "actors/coordinator/people/administrators.hpp"
#include "actors/coordinator/people/key_lists.hpp"
#include "actors/coordinator/people/login_attempts.hpp"
#include "actors/coordinator/people/sessions.hpp"
#include "actors/coordinator/people/token_issuers.hpp"
#include "actors/coordinator/people/wrong_passwords.hpp"
#include "actors/gateway/serving/principal.hpp"
#include "adapters/http/http.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

inline constexpr std::string_view session_header = "vmware-api-session-id";

/// What callers are known by; nothing in it is null.
struct access_control {
  std::shared_ptr<administrators> certified; ///< by client certificate
  std::shared_ptr<key_lists> keys = std::make_shared<key_lists>();
  std::shared_ptr<accounts> users;
  std::shared_ptr<session_table> sessions;
  std::shared_ptr<login_attempts> attempts = std::make_shared<login_attempts>();
  std::shared_ptr<wrong_passwords> refused = std::make_shared<wrong_passwords>();
  std::shared_ptr<token_issuers> issuers;
  /// Runs what takes long, on a thread of its own; false: too much waits already.
  std::function<bool(std::function<void()>)> compute;
  /// Sends a call to the sign-in provider, whose certificate `ca` or else a CA of this machine must
  /// have issued. The callback runs once, on any thread.
  std::function<void(const std::string& ca, http::call, http::client::callback)> call_provider;
  /// Returns the issuer of the sign-in provider, or an empty text if the site has none.
  std::function<std::string()> sign_in_issuer = [] { return std::string(); };

  /// Returns the roles of a user. For a user with a login, that is the role of its certificate.
  [[nodiscard]] std::vector<std::string> roles_of(const local_user& user) const;
  /// Fails if the user's login has ended, or if the user lacks a required second factor.
  [[nodiscard]] result<void> check_may_have_session(const local_user& user) const;
  /// Returns the privileges of a session. Fails if its user may have no session.
  [[nodiscard]] result<privilege_set> privileges_of(const login_session& session) const;
};

struct caller {
  std::string name;
  privilege_set may;
  bool gave_code = false; ///< It has shown a second factor, or an identity provider vouches for it.
};

/// Thread-safe.
class callers {
public:
  callers(std::vector<crypto::certificate> anchors, std::function<config_ptr()> certified,
          access_control known)
      : peers_(std::move(anchors)), certified_(std::move(certified)), known_(std::move(known)) {}

  /// errc::unauthenticated or token_invalid: nobody known; errc::forbidden: a certificate of ours
  /// that names nobody; errc::unavailable: the keys for a token have to be read first.
  [[nodiscard]] result<caller> who(const http::request& request, std::int64_t now) const;

private:
  [[nodiscard]] result<caller> by_session(std::string_view id, std::int64_t now) const;
  [[nodiscard]] result<caller> by_token(std::string_view authorization, std::int64_t now) const;

  gateway::known_peers peers_;
  std::function<config_ptr()> certified_; ///< principals by common name
  access_control known_;
};

/// What an operation says to a caller; nothing: it is theirs.
std::optional<error> refusal_of(const caller& who, const requirement& needed);

} // namespace custos::coordinator
