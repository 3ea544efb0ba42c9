#pragma once
// Issuers of tokens (OIDC, JWT) whose users may call the coordinator. Each is a JSON document:
//
//   {"issuer": "https://id.example.org/realms/ops", "audience": "custos",
//    "jwks_url": "https://id.example.org/realms/ops/certs", "jwks_ca": "/etc/custos/id-ca.pem",
//    "name_claim": "preferred_username", "groups_claim": "groups",
//    "group_roles": {"custos-admins": ["TrustedAdmin"]}, "user_roles": {"eve": ["Auditor"]}}
//
// Its keys are given by one of "jwks" (the document itself), "jwks_file", "jwks_url", and
// "certificates" (PEM file of signing certificates). "algorithms" limits those of jose.hpp; "type"
// is the `typ` its tokens have: "JWT", which they may leave out, or another, which they may not.
// Pure: it says when keys have to be read, and somebody else reads them. Thread-safe.

#include "actors/coordinator/people/issuer_keys.hpp"

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

inline constexpr std::size_t issuer_document_bytes_max = 512U << 10U;
/// Of tokens that are for no purpose in particular (RFC 7519, 5.1).
inline constexpr std::string_view usual_token_type = "JWT";
using roles_by_name = std::map<std::string, std::vector<std::string>, std::less<>>;

struct token_issuer {
  std::string issuer; ///< `iss`
  std::string audience;
  std::string type = std::string(usual_token_type);
  std::vector<std::string> algorithms;
  std::string name_claim = "sub";
  std::string groups_claim = "groups";
  roles_by_name group_roles;
  roles_by_name user_roles; ///< by what name_claim says
  // One of these:
  std::string jwks;
  std::string jwks_file;
  std::string jwks_url;
  std::string certificates;
  std::string jwks_ca; ///< PEM file, beside jwks_url
};
/// errc::malformed, errc::invalid_argument with the member.
result<token_issuer> read_token_issuer(std::string_view document);

/// The keys of a JWK set that sign with an algorithm of the issuer. A key of RSA without `alg`, as
/// some publish them, is for the first of the issuer's RSA algorithms.
result<token_keys> keys_of_jwks(const token_issuer& issuer, std::string_view jwks);
/// Of certificates; their `kid` is the thumbprint of the key (RFC 7638) or "x5t#S256".
result<token_keys> keys_of_certificates(const token_issuer& issuer, std::string_view pem);

/// Returns the claims of a token that one of the keys has signed. Fails with errc::token_invalid
/// for another type of token, but does not check issuer, audience or times.
result<boost::json::object> signed_claims(std::string_view token, const token_keys& keys,
                                          std::string_view type = usual_token_type);

/// Returns the name under which a person of an identity provider appears in records.
std::string name_at(const std::string& issuer, const std::string& person);
/// Returns whether name_at() has made the name for this issuer.
bool is_name_at(const std::string& issuer, std::string_view name);

/// Whom a token names.
struct token_bearer {
  std::string name; ///< "eve (https://id.example.org/realms/ops)"
  std::vector<std::string> roles;
};

class token_issuers {
public:
  /// errc::invalid_argument if two have one name.
  static result<std::shared_ptr<token_issuers>> create(std::vector<token_issuer> all);

  [[nodiscard]] const std::vector<token_issuer>& all() const { return all_; }
  /// What reads the keys of an issuer when a token needs it to, and calls end_read then; `which` as
  /// in all(). It is called on the thread that judges the token. To be set before the first token.
  void on_read(std::function<void(std::size_t which)> read) { read_ = std::move(read); }
  /// Before keys are read without a token; false: they are being read.
  bool begin_read(std::size_t which, std::int64_t now);
  /// Keys, or why there are none. Seconds until they should be read again.
  std::int64_t end_read(std::size_t which, result<token_keys> keys, std::int64_t now);
  /// errc::token_invalid: signature, iss, aud, exp, nbf, or no name. errc::unavailable with a time:
  /// the keys of the issuer have to be read first, which has begun or will with the next try.
  result<token_bearer> bearer_of(std::string_view token, std::int64_t now);

private:
  explicit token_issuers(std::vector<token_issuer> all)
      : all_(std::move(all)), keys_(all_.size()) {}
  result<std::shared_ptr<const token_keys>> keys_for(std::size_t which, const std::string& kid,
                                                     std::int64_t now);

  const std::vector<token_issuer> all_;
  std::function<void(std::size_t)> read_ = [](std::size_t) {};
  std::mutex mutex_;
  std::vector<issuer_keys> keys_; ///< as all_; guarded by mutex_
};

} // namespace custos::coordinator
