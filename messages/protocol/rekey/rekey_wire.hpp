#pragma once
// The documents of a rekey (docs/decisions/0053). Certificates are in PEM.

#include "messages/config.hpp"
#include "messages/protocol/document.hpp"

namespace custos::protocol {

inline constexpr const char* rekey_path = "/cluster/v1/rekey";
inline constexpr const char* rekey_grants_path = "/cluster/v1/rekey/grants/";
inline constexpr const char* rekey_finish_path = "/cluster/v1/rekey/finish";
inline constexpr std::size_t rekey_grantees_max = 32;

/// A new key that all coordinators share.
struct shared_key {
  std::string name; ///< "coordinator", "principal" or "group"
  std::string certificate;
  std::string key; ///< A JWE to the grantee's new key.
};
BOOST_DESCRIBE_STRUCT(shared_key, (), (name, certificate, key))

/// A principal who keeps its access, with the new key that it has stored.
struct rekey_grantee {
  std::string name;
  std::string public_key;
  std::vector<shared_key> shared = {};
};
BOOST_DESCRIBE_STRUCT(rekey_grantee, (), (name, public_key, shared))

/// Asks a node to replace the cluster's keys.
struct rekey_order {
  std::int64_t number = 0;
  std::string data_key; ///< The id of a data key that no old disk can open.
  std::vector<rekey_grantee> grantees;
  std::string coordinator_certificate; ///< The coordinators' server certificate from then on.
  std::string former_coordinator_certificate;
};
BOOST_DESCRIBE_STRUCT(rekey_order, (),
                      (number, data_key, grantees, coordinator_certificate,
                       former_coordinator_certificate))

/// The credentials that a grantee fetches once the order has been committed.
struct granted_access {
  std::string certificate; ///< Its client certificate, followed by the links between the CAs.
  std::string ca;
  std::string coordinator_certificate;
  std::vector<shared_key> shared;
};
BOOST_DESCRIBE_STRUCT(granted_access, (), (certificate, ca, coordinator_certificate, shared))

/// A native provider that still has primary keys from before the rekey.
struct old_provider {
  std::string name;
  std::vector<std::string> old_keys = {};
  bool has_new_key = false;
  bool uses_new_key = false;
};
BOOST_DESCRIBE_STRUCT(old_provider, (), (name, old_keys, has_new_key, uses_new_key))

/// The latest rekey, as one node sees it.
struct rekey_state {
  std::int64_t number = 0; ///< This is 0 if there has been none.
  std::int64_t began = 0;
  bool finished = true;
  std::string ca; ///< The CA that the node uses now.
  std::string former_signers;
  std::vector<old_provider> providers;

  [[nodiscard]] bool uses_new_primary_keys() const;
};
BOOST_DESCRIBE_STRUCT(rekey_state, (), (number, began, finished, ca, former_signers, providers))

/// Returns the state of the latest rekey in a configuration, without `ca`.
rekey_state rekey_state_of(const config_snapshot& config);

/// Something that still depends on an old key.
struct rekey_leftover {
  std::string kind; ///< "node", "coordinator", "provider" or "host"
  std::string name;
  std::string problem; ///< This includes the next step.
};
BOOST_DESCRIBE_STRUCT(rekey_leftover, (), (kind, name, problem))

/// The latest rekey, as the coordinator sees it.
struct rekey_progress {
  std::int64_t number = 0;
  bool finished = true;
  std::vector<rekey_leftover> left = {};
};
BOOST_DESCRIBE_STRUCT(rekey_progress, (), (number, finished, left))

} // namespace custos::protocol
