#pragma once
// What handlers work with, each named for what it knows; and the functions that add their rows, one
// for each subject.

#include "actors/coordinator/api/operations.hpp"
#include "actors/coordinator/hosts/host_directory.hpp"
#include "actors/coordinator/servers/authority_clusters.hpp"
#include "actors/coordinator/services/node_following.hpp"
#include "actors/coordinator/services/trusted_clusters.hpp"

namespace custos::coordinator {

/// Lives as long as the operations that use it.
struct rooms : coordinator_ports {
  explicit rooms(coordinator_ports given) : coordinator_ports(std::move(given)) {}
  rooms(const rooms&) = delete;
  rooms& operator=(const rooms&) = delete;

  member_calls calls{*this};
  authority_clusters authorities{*this, calls};
  trusted_clusters trusted{*this, calls};
  node_following following{*this, authorities, trusted};
  host_directory hosts{*this, calls, authorities};
};

/// The table of the whole API.
operations all_operations(const rooms& in);

// Callers, and what happened.
void add_session_operations(operations& to, const rooms& in);
void add_user_operations(operations& to, const rooms& in);
void add_password_login_operations(operations& to, const rooms& in);
void add_own_account_operations(operations& to, const rooms& in);
void add_invitation_operations(operations& to, const rooms& in);
void add_sign_in_operations(operations& to, const rooms& in);
void add_role_operations(operations& to, const rooms& in);
void add_task_operations(operations& to, const rooms& in);
void add_audit_operations(operations& to, const rooms& in);
void add_backup_operations(operations& to, const rooms& in);
void add_coordinator_operations(operations& to, const rooms& in);
void add_rekey_operations(operations& to, const rooms& in);
void add_administrator_operations(operations& to, const rooms& in);
void add_key_list_operations(operations& to, const rooms& in);

// Clusters and their members.
void add_overview_operations(operations& to, const rooms& in);
void add_host_life_operations(operations& to, const rooms& in);
void add_certificate_operations(operations& to, const rooms& in);
void add_inventory_operations(operations& to, const rooms& in);
void add_vcenter_inventory_operations(operations& to, const rooms& in);
void add_host_join_operations(operations& to, const rooms& in);
void add_join_token_operations(operations& to, const rooms& in);
void add_following_operations(operations& to, const rooms& in);
void add_service_operations(operations& to, const rooms& in);
void add_trusted_cluster_operations(operations& to, const rooms& in);
void add_applied_config_operations(operations& to, const rooms& in);
void add_tpm_operations(operations& to, const rooms& in);

// Trust authority clusters.
void add_authority_cluster_operations(operations& to, const rooms& in);
void add_authority_host_operations(operations& to, const rooms& in);
void add_principal_operations(operations& to, const rooms& in);
void add_configuration_operations(operations& to, const rooms& in);
void add_software_operations(operations& to, const rooms& in);
void add_undo_operations(operations& to, const rooms& in);

// Attestation.
void add_endorsement_operations(operations& to, const rooms& in);
void add_attestation_settings_operations(operations& to, const rooms& in);
void add_denial_operations(operations& to, const rooms& in);
void add_image_operations(operations& to, const rooms& in);
void add_esx_image_operations(operations& to, const rooms& in);
void add_attested_host_operations(operations& to, const rooms& in);
void add_token_key_operations(operations& to, const rooms& in);

// Key providers.
void add_provider_operations(operations& to, const rooms& in);
void add_primary_key_operations(operations& to, const rooms& in);
void add_client_certificate_operations(operations& to, const rooms& in);
void add_provider_trust_operations(operations& to, const rooms& in);
void add_key_owner_operations(operations& to, const rooms& in);
void add_host_group_operations(operations& to, const rooms& in);

} // namespace custos::coordinator
