#pragma once
// Key providers on the wire of the coordinator: ti.tac.kms:Providers of the contract, with ours as
// "custos" in addition, from and to the documents that nodes keep (key-providers/NAME). Pure.
// Errors name the member by JSON pointer; what only nodes can judge is left to them.

#include "messages/error.hpp"

#include <boost/json.hpp>
#include <string>
#include <vector>

namespace custos::coordinator {

inline const std::string providers_path =
    "/vcenter/trusted-infrastructure/trust-authority-clusters/{cluster}/kms/providers";

struct provider_spec {
  std::string name;
  boost::json::object document; ///< of a native provider without its keys
  bool native = false;
};
/// ti.tac.kms:Providers.CreateSpec. With "custos": {"type": "native"} there is no key_server, and
/// no master_key_id.
result<provider_spec> read_provider_create(std::string_view body);

/// ti.tac.kms:Providers.UpdateSpec: the members of the document that change.
result<boost::json::object> read_provider_update(std::string_view body);
void update_provider(boost::json::object& document, const boost::json::object& change);

/// ti.tac.kms:Providers.Info; never a secret, not even sealed. A document that came from a node:
/// whatever has another form than expected is left out. `status`: service_health.hpp.
boost::json::object provider_info(const std::string& document, boost::json::object status);
/// Names of the key servers that a document names.
std::vector<std::string> key_servers_in(const std::string& document);

/// Returns the member "owners" of a new provider. If it may have ciphertexts without an owner, it
/// does not refuse them.
boost::json::object default_owners(bool has_earlier_keys);
/// Returns `given`, with "new_keys" and "unowned" from `otherwise` if it omits them.
boost::json::object owners_with(boost::json::object given, const boost::json::object& otherwise);

} // namespace custos::coordinator
