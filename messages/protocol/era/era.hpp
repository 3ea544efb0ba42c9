#pragma once
// An era is the life of a cluster under one id. Each restore or recovery begins a new one, which
// ends others (docs/decisions/0066).

#include "adapters/crypto/x509.hpp"

#include <memory>
#include <string>
#include <vector>

namespace custos::protocol {

/// In an answer, the first proof is that of the server's own era. A request has any that are known.
inline constexpr const char* era_header = "Custos-Era";
inline constexpr std::size_t era_id_digits = 32;
/// An era names at most so many ended ones, and forgets the oldest.
inline constexpr std::size_t ended_eras_max = 64;
inline constexpr std::size_t era_proofs_in_header_max = 4;

/// Where an era stands in the history of its site.
struct era_facts {
  std::int64_t number = 0;             ///< It is higher than that of each era that it has ended.
  std::vector<std::string> ended = {}; ///< The ids of these eras, oldest first.

  [[nodiscard]] bool has_ended(std::string_view id) const;
  /// Adds what another version of the same era knows.
  void merge(const era_facts& other);
  /// Ends an era, and all that it has ended.
  void end(const std::string& id, const era_facts& its);
  friend bool operator==(const era_facts&, const era_facts&) = default;
};

/// An era as its proof describes it.
struct signed_era {
  std::string id;
  era_facts facts;
  std::string signer; ///< The public key of the cluster's CA, as era_signer_of() returns it.
  std::string proof;
};
using era_ptr = std::shared_ptr<const signed_era>;

std::string era_signer_of(const crypto::certificate& ca);

/// Signs an era with the key of the cluster's CA.
result<signed_era> sign_era(const std::string& id, const era_facts& facts,
                            const crypto::key& ca_key);

/// Reads a proof without checking its signature. Fails with errc::malformed.
result<signed_era> parse_era(std::string_view proof);
/// Returns whether the key in `era.signer` has signed the proof.
bool has_valid_signature(const signed_era& era);

/// Returns the error for a server of an era that `successor` has ended.
error ended_by(const signed_era& successor);

} // namespace custos::protocol
