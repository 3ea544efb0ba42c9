#include "actors/coordinator/callers/privileges.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

using p = privilege;

constexpr std::array<std::string_view, privileges> names{
    "TrustedAdmin.ManageKMSTrust",
    "TrustedAdmin.ReadKMSTrust",
    "TrustedAdmin.ConfigureHostCertificates",
    "TrustedAdmin.ConfigureHostMetadata",
    "TrustedAdmin.RetrieveHostMetadata",
    "TrustedAdmin.RetrieveTPMHostCertificates",
    "TrustedAdmin.ManageAttestingSSO",
    "TrustedAdmin.ReadAttestingSSO",
    "TrustedAdmin.ConfigureTokenConversionPolicy",
    "TrustedAdmin.ManageTrustedHosts",
    "TrustedAdmin.ReadTrustedHosts",
    "TrustedAdmin.ReadStsInfo",
    "Host.Tpm.Read",
    "Host.Tpm.Unseal",
    "Custos.ReadInventory",
    "Custos.ManageInventory",
    "Custos.ReadAudit",
    "Custos.ReadUsers",
    "Custos.ManageUsers",
    "Custos.BackUp",
};

constexpr privilege_set everything() {
  privilege_set out;
  for (std::size_t i = 0; i < privileges; ++i)
    out.add(static_cast<privilege>(i));
  return out;
}

constexpr std::array<built_in_role, 3> roles{{
    {trusted_admin_role, "May do everything", everything()},
    {"NoTrustedAdmin",
     "May add trusted clusters and hosts, but not change nodes or who gets keys",
     {p::read_trusted_hosts, p::read_tpm, p::read_inventory, p::manage_inventory}},
    {auditor_role,
     "May read everything but secrets",
     {p::read_kms_trust, p::retrieve_host_metadata, p::retrieve_tpm_host_certificates,
      p::read_attesting_sso, p::read_trusted_hosts, p::read_sts_info, p::read_tpm,
      p::read_inventory, p::read_audit, p::read_users}},
}};

} // namespace

std::string_view to_string(privilege what) {
  return names.at(static_cast<std::size_t>(what));
}

std::optional<privilege> privilege_of(std::string_view name) {
  const auto* const found = std::find(names.begin(), names.end(), name);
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

} // namespace custos::coordinator
