#pragma once
// Makes and opens the record with which a cluster replaces its own keys (docs/decisions/0053).

#include "cluster/secrets/cluster_keys.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/rekey/rekey_wire.hpp"

namespace custos::cluster {

/// Creates the next keys and the grantees' certificates. Fails with errc::unavailable until the
/// order's data key seals, and with errc::invalid_argument if the order is not the next one.
result<rekey_record> make_rekey_record(const cluster_keys& current, const sealer& seals,
                                       const config_snapshot& config,
                                       const protocol::rekey_order& order, std::int64_t now);

/// Returns the latest record as finished. Fails while a provider has an old primary key.
result<rekey_record> finished_rekey_record(const config_snapshot& config);

/// Returns the command that stores the record, unless the configuration has changed meanwhile.
config_command rekey_command(const rekey_record& record, const config_snapshot& config);

/// Returns the keys that must replace `current`, or nullopt if there are none. Fails if this node
/// lacks their data key.
result<std::optional<cluster_keys>> newer_keys(const cluster_keys& current, const sealer& seals,
                                               const config_snapshot& config);

} // namespace custos::cluster
