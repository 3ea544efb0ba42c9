#include "actors/coordinator/people/privileges.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

using p = privilege;

struct named_privilege {
  std::string_view name, description;
};

constexpr std::array<named_privilege, privileges> names{{
    {"TrustedAdmin.ManageKMSTrust",
     "Change key providers, host groups and who may open which key."},
    {"TrustedAdmin.ReadKMSTrust", "See key providers, host groups and the list of keys."},
    {"TrustedAdmin.ConfigureHostCertificates",
     "Trust or deny TPMs and their makers, and change the settings of attestation."},
    {"TrustedAdmin.ConfigureHostMetadata", "Import, change and delete images."},
    {"TrustedAdmin.RetrieveHostMetadata", "See images, and make one from a host's boot."},
    {"TrustedAdmin.RetrieveTPMHostCertificates",
     "See which TPMs and makers are trusted or denied."},
    {"TrustedAdmin.ManageAttestingSSO", "Let other coordinators read the status of this site."},
    {"TrustedAdmin.ReadAttestingSSO",
     "See which other coordinators may read the status of this site."},
    {"TrustedAdmin.ConfigureTokenConversionPolicy",
     "Rotate and revoke the keys that sign the hosts' tokens."},
    {"TrustedAdmin.ManageTrustedHosts",
     "Admit, approve, quarantine and remove hosts, bind them to any TPM, and change servers."},
    {"TrustedAdmin.ReadTrustedHosts", "See the hosts and what they have booted."},
    {"TrustedAdmin.ReadStsInfo", "See the public keys that sign tokens."},
    {"Host.Tpm.Read", "See the TPMs and boot logs of hosts."},
    {"Host.Tpm.Unseal", "Have a host's TPM decrypt a challenge."},
    {"Custos.ReadInventory", "See servers, hosts and tasks, which almost every command needs."},
    {"Custos.ManageInventory",
     "Add hosts and create their join tokens, without deciding who gets keys."},
    {"Custos.ReadAudit", "Read the audit logs."},
    {"Custos.ReadUsers", "See who has access, and with which role."},
    {"Custos.ManageUsers", "Give anyone any privilege, and set passwords and second factors."},
    {"Custos.BackUp", "Download backups, which contain secrets."},
    {"Custos.ApproveHosts", "Approve or withdraw the boots of known hosts, and start quarantines."},
}};

constexpr privilege_set everything() {
  privilege_set out;
  for (std::size_t i = 0; i < privileges; ++i)
    out.add(static_cast<privilege>(i));
  return out;
}

constexpr privilege_set reading_and(privilege_set more) {
  more.add({p::read_kms_trust, p::retrieve_host_metadata, p::retrieve_tpm_host_certificates,
            p::read_attesting_sso, p::read_trusted_hosts, p::read_sts_info, p::read_tpm,
            p::read_inventory, p::read_audit, p::read_users});
  return more;
}

constexpr std::array<built_in_role, 4> roles{{
    {trusted_admin_role, "May do everything", everything()},
    {"NoTrustedAdmin",
     "May add trusted clusters and hosts, but not change nodes or who gets keys",
     {p::read_trusted_hosts, p::read_tpm, p::read_inventory, p::manage_inventory}},
    {auditor_role, "May read everything but secrets", reading_and({})},
    {operator_role, "May read everything but secrets, approve boots and start quarantines",
     reading_and({p::approve_hosts})},
}};

} // namespace

std::string_view to_string(privilege what) {
  return names.at(static_cast<std::size_t>(what)).name;
}

std::string_view description_of(privilege what) {
  return names.at(static_cast<std::size_t>(what)).description;
}

std::optional<privilege> privilege_of(std::string_view name) {
  const auto* const found = std::ranges::find(names, name, &named_privilege::name);
  if (found == names.end())
    return std::nullopt;
  return static_cast<privilege>(found - names.begin());
}

std::vector<privilege> privilege_set::list() const {
  std::vector<privilege> out;
  for (std::size_t i = 0; i < privileges; ++i)
    if (has(static_cast<privilege>(i)))
      out.push_back(static_cast<privilege>(i));
  return out;
}

std::span<const built_in_role> built_in_roles() {
  return roles;
}

std::optional<privilege_set> built_in_privileges(std::string_view role) {
  for (const auto& one : roles)
    if (one.name == role)
      return one.may;
  return std::nullopt;
}

std::string_view role_of_word(std::string_view word) {
  if (word == "administrator")
    return trusted_admin_role;
  if (word == "operator")
    return operator_role;
  return word == "auditor" ? auditor_role : "";
}

std::string_view word_of_privileges(privilege_set may) {
  for (const std::string_view word : {"administrator", "operator", "auditor"})
    if (built_in_privileges(role_of_word(word)) == may)
      return word;
  return "";
}

} // namespace custos::coordinator
