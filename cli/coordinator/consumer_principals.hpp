#pragma once
// Who of a trusted cluster's side may read the trust authority's status: what the trusted cluster's
// coordinator says of itself, the file that carries it, and the consumer principals of the trust
// authority cluster. Only the contract's operations are used.

#include "adapters/json/json.hpp"
#include "cli/session.hpp"

#include <boost/json/fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace custos::cli {

struct consumer_principal {
  std::string alias;  ///< of the issuer
  std::string issuer; ///< as its tokens say
  std::string name;   ///< user or group
  std::string domain;
  bool group = false;
  /// What the issuer signs with: chains of PEM certificates, one certificate each.
  std::vector<std::vector<std::string>> chains;

  bool operator==(const consumer_principal&) const = default;
};
/// Members by which two principals of one issuer differ, as the contract names them.
std::vector<std::string> differences(const consumer_principal& a, const consumer_principal& b);

/// ti.tac:ConsumerPrincipals.CreateSpec and back; errors name the member by JSON pointer.
boost::json::object principal_spec(const consumer_principal& p);
result<consumer_principal> read_principal_spec(json::object& o);

inline constexpr std::size_t principal_file_bytes_max = std::size_t{1} << 20;

result<consumer_principal> read_principal_file(std::string_view text);
boost::json::object principal_file(const consumer_principal& p);

/// What a trusted cluster's coordinator says of itself; the alias is its name.
result<consumer_principal> own_principal(session& s);

struct registered_principal {
  std::string id;
  consumer_principal content;
};
/// `cluster` as session::cluster gives it.
result<std::vector<registered_principal>> consumer_principals(session& s,
                                                              const std::string& cluster);
/// Gives the id.
result<std::string> create_principal(session& s, const std::string& cluster,
                                     const consumer_principal& p);
result<void> delete_principal(session& s, const std::string& cluster, const std::string& id);

} // namespace custos::cli
