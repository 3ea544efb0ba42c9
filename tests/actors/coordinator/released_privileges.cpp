// What the operations that were released take of their callers: a row that says something else
// takes a right away, or gives one that nobody had. New operations need no line here.

#include "tests/actors/coordinator/released_privileges.hpp"

#include <span>
#include <string>

namespace custos::coordinator {

namespace {

using p = privilege;

/// `path` is below the base of its table. A row with an action stands only for calls that have it.
struct privilege_row {
  std::string_view method;
  std::string_view path;
  requirement needed;
  std::string_view action = {};
};

constexpr requirement needs(privilege what) {
  return what;
}
constexpr requirement open = judges_callers;
constexpr requirement known = any_caller;

constexpr privilege_row general[] = {
    {"POST", "/session", open}, // by the user's password
    {"GET", "/session", known},
    {"DELETE", "/session", known},
    // Whose tasks they are is judged where they are shown.
    {"GET", "/cis/tasks", known},
    {"POST", "/cis/tasks", known},
    {"GET", "/cis/tasks/{}", known},
    {"POST", "/cis/tasks/{}", known},
};

constexpr privilege_row contract[] = {
    {"GET", "/principal", needs(p::read_sts_info)},
    {"POST", "/attestation/services", needs(p::manage_trusted_hosts)},
    {"POST", "/attestation/services", needs(p::read_trusted_hosts), "query"},
    {"GET", "/attestation/services/{}", needs(p::read_trusted_hosts)},
    {"DELETE", "/attestation/services/{}", needs(p::manage_trusted_hosts)},
    {"POST", "/kms/services", needs(p::manage_trusted_hosts)},
    {"POST", "/kms/services", needs(p::read_trusted_hosts), "query"},
    {"GET", "/kms/services/{}", needs(p::read_trusted_hosts)},
    {"DELETE", "/kms/services/{}", needs(p::manage_trusted_hosts)},
    {"GET", "/hosts/{}/hardware/tpm", needs(p::read_tpm)},
    {"GET", "/hosts/{}/hardware/tpm/{}", needs(p::read_tpm)},
    {"GET", "/hosts/{}/hardware/tpm/{}/event-log", needs(p::read_tpm)},
    {"GET", "/hosts/{}/hardware/tpm/{}/endorsement-keys", needs(p::read_tpm)},
    {"GET", "/hosts/{}/hardware/tpm/{}/endorsement-keys/{}", needs(p::read_tpm)},
    {"POST", "/hosts/{}/hardware/tpm/{}/endorsement-keys/{}", needs(p::unseal_tpm)},
    {"POST", "/trust-authority-hosts/attestation", needs(p::read_trusted_hosts)},
    {"POST", "/trust-authority-hosts/kms", needs(p::read_trusted_hosts)},
    {"GET", "/trust-authority-hosts/{}/attestation", needs(p::read_trusted_hosts)},
    {"GET", "/trust-authority-hosts/{}/kms", needs(p::read_trusted_hosts)},
    {"GET", "/trust-authority-clusters", needs(p::read_trusted_hosts)},
    {"GET", "/trust-authority-clusters/{}", needs(p::read_trusted_hosts)},
    {"PATCH", "/trust-authority-clusters/{}", needs(p::manage_trusted_hosts)},
};

constexpr privilege_row trust_authority[] = {
    {"POST", "/consumer-principals", needs(p::manage_attesting_sso)},
    {"POST", "/consumer-principals", needs(p::read_attesting_sso), "query"},
    {"GET", "/consumer-principals/{}", needs(p::read_attesting_sso)},
    {"DELETE", "/consumer-principals/{}", needs(p::manage_attesting_sso)},
    {"GET", "/attestation/service-status", needs(p::read_trusted_hosts)},
    {"GET", "/attestation/os/esx/base-images", needs(p::retrieve_host_metadata)},
    {"POST", "/attestation/os/esx/base-images", needs(p::configure_host_metadata)},
    {"GET", "/attestation/os/esx/base-images/{}", needs(p::retrieve_host_metadata)},
    {"DELETE", "/attestation/os/esx/base-images/{}", needs(p::configure_host_metadata)},
    {"GET", "/attestation/os/linux/base-images", needs(p::retrieve_host_metadata)},
    {"POST", "/attestation/os/linux/base-images", needs(p::configure_host_metadata)},
    {"GET", "/attestation/os/linux/base-images/{}", needs(p::retrieve_host_metadata)},
    {"PATCH", "/attestation/os/linux/base-images/{}", needs(p::configure_host_metadata)},
    {"DELETE", "/attestation/os/linux/base-images/{}", needs(p::configure_host_metadata)},
    {"GET", "/attestation/tpm2/ca-certificates", needs(p::retrieve_tpm_host_certificates)},
    {"POST", "/attestation/tpm2/ca-certificates", needs(p::configure_host_certificates)},
    {"GET", "/attestation/tpm2/ca-certificates/{}", needs(p::retrieve_tpm_host_certificates)},
    {"DELETE", "/attestation/tpm2/ca-certificates/{}", needs(p::configure_host_certificates)},
    {"GET", "/attestation/tpm2/endorsement-keys", needs(p::retrieve_tpm_host_certificates)},
    {"POST", "/attestation/tpm2/endorsement-keys", needs(p::configure_host_certificates)},
    {"GET", "/attestation/tpm2/endorsement-keys/{}", needs(p::retrieve_tpm_host_certificates)},
    {"DELETE", "/attestation/tpm2/endorsement-keys/{}", needs(p::configure_host_certificates)},
    {"GET", "/attestation/tpm2/settings", needs(p::retrieve_tpm_host_certificates)},
    {"PATCH", "/attestation/tpm2/settings", needs(p::configure_host_certificates)},
    {"GET", "/kms/service-status", needs(p::read_kms_trust)},
    {"GET", "/kms/providers", needs(p::read_kms_trust)},
    {"POST", "/kms/providers", needs(p::manage_kms_trust)},
    {"GET", "/kms/providers/{}", needs(p::read_kms_trust)},
    {"PATCH", "/kms/providers/{}", needs(p::manage_kms_trust)},
    {"DELETE", "/kms/providers/{}", needs(p::manage_kms_trust)},
    {"GET", "/kms/providers/{}/client-certificate", needs(p::read_kms_trust)},
    {"POST", "/kms/providers/{}/client-certificate", needs(p::manage_kms_trust)},
    {"PATCH", "/kms/providers/{}/client-certificate", needs(p::manage_kms_trust)},
    {"GET", "/kms/providers/{}/client-certificate/csr", needs(p::read_kms_trust)},
    {"POST", "/kms/providers/{}/client-certificate/csr", needs(p::manage_kms_trust)},
    {"PUT", "/kms/providers/{}/credential", needs(p::manage_kms_trust)},
    {"GET", "/kms/providers/{}/peer-certs/current", needs(p::read_kms_trust)},
    {"GET", "/kms/providers/{}/peer-certs/trusted", needs(p::read_kms_trust)},
    {"PATCH", "/kms/providers/{}/peer-certs/trusted", needs(p::manage_kms_trust)},
};

constexpr privilege_row trusted_cluster[] = {
    {"POST", "/attestation/services", needs(p::manage_trusted_hosts)},
    {"POST", "/attestation/services", needs(p::read_trusted_hosts), "query"},
    {"GET", "/attestation/services/{}", needs(p::read_trusted_hosts)},
    {"DELETE", "/attestation/services/{}", needs(p::manage_trusted_hosts)},
    {"POST", "/attestation/services-applied-config", needs(p::read_trusted_hosts)},
    {"GET", "/attestation/services-applied-config", needs(p::read_trusted_hosts)},
    {"PATCH", "/attestation/services-applied-config", needs(p::manage_trusted_hosts)},
    {"DELETE", "/attestation/services-applied-config", needs(p::manage_trusted_hosts)},
    {"POST", "/kms/services", needs(p::manage_trusted_hosts)},
    {"POST", "/kms/services", needs(p::read_trusted_hosts), "query"},
    {"GET", "/kms/services/{}", needs(p::read_trusted_hosts)},
    {"DELETE", "/kms/services/{}", needs(p::manage_trusted_hosts)},
    {"POST", "/kms/services-applied-config", needs(p::read_trusted_hosts)},
    {"GET", "/kms/services-applied-config", needs(p::read_trusted_hosts)},
    {"PATCH", "/kms/services-applied-config", needs(p::manage_trusted_hosts)},
    {"DELETE", "/kms/services-applied-config", needs(p::manage_trusted_hosts)},
    {"GET", "/services-applied-config", needs(p::read_trusted_hosts)},
    {"PATCH", "/services-applied-config", needs(p::manage_trusted_hosts)},
    {"DELETE", "/services-applied-config", needs(p::manage_trusted_hosts)},
};

constexpr privilege_row ours[] = {
    {"POST", "/backup", needs(p::back_up)},
    {"GET", "/clusters", needs(p::read_inventory)},
    {"POST", "/clusters", needs(p::manage_inventory)},
    {"GET", "/clusters/{}/members", needs(p::read_inventory)},
    {"POST", "/clusters/{}/members", needs(p::manage_inventory)},
    {"DELETE", "/clusters/{}/members/{}", needs(p::manage_inventory)},
    {"GET", "/clusters/{}/status", needs(p::read_inventory)},
    {"POST", "/clusters/{}/members/{}/attest", needs(p::manage_inventory)},
    {"POST", "/clusters/{}/members/{}/remediate", needs(p::manage_trusted_hosts)},
    {"GET", "/clusters/{}/drift", needs(p::read_trusted_hosts)},
    {"POST", "/clusters/{}/join-tokens", needs(p::manage_inventory)},
    {"GET", "/clusters/{}/configuration/members", needs(p::read_inventory)},
    {"PUT", "/clusters/{}/configuration/members/{}", needs(p::manage_inventory)},
    {"POST", "/hosts", open},                  // by the secret of a join token
    {"POST", "/hosts/{}/configuration", open}, // by the host's certificate
    {"GET", "/events", needs(p::read_audit)},
    {"GET", "/audit/records", needs(p::read_audit)},
    {"GET", "/audit/state", needs(p::read_audit)},
    {"GET", "/trusted-clusters/{}/key-providers", needs(p::read_kms_trust)},
    {"GET", "/users", needs(p::read_users)},
    {"POST", "/users", needs(p::manage_users)},
    {"GET", "/users/{}", needs(p::read_users)},
    {"DELETE", "/users/{}", needs(p::manage_users)},
    {"PUT", "/users/{}/password", needs(p::manage_users)},
    {"PUT", "/users/{}/roles", needs(p::manage_users)},
    {"GET", "/roles", needs(p::read_users)},
    {"PUT", "/roles/{}", needs(p::manage_users)},
    {"DELETE", "/roles/{}", needs(p::manage_users)},
};

constexpr privilege_row our_trust_authority[] = {
    {"POST", "/remediate", needs(p::manage_trusted_hosts)},
    {"GET", "/audit/records", needs(p::read_audit)},
    {"GET", "/audit/members/{}/records", needs(p::read_audit)},
    {"GET", "/attestation/settings", needs(p::retrieve_tpm_host_certificates)},
    {"PATCH", "/attestation/settings", needs(p::configure_host_certificates)},
    {"GET", "/attestation/denials", needs(p::retrieve_tpm_host_certificates)},
    {"GET", "/attestation/denials/{}", needs(p::retrieve_tpm_host_certificates)},
    {"PUT", "/attestation/denials/{}", needs(p::configure_host_certificates)},
    {"DELETE", "/attestation/denials/{}", needs(p::configure_host_certificates)},
    {"POST", "/attestation/ca-certificates/{}/crls", needs(p::configure_host_certificates)},
    {"GET", "/attestation/hosts", needs(p::read_trusted_hosts)},
    {"GET", "/attestation/hosts/{}", needs(p::read_trusted_hosts)},
    {"GET", "/attestation/hosts/{}/explain", needs(p::read_trusted_hosts)},
    {"DELETE", "/attestation/hosts/{}", needs(p::manage_trusted_hosts)},
    {"PUT", "/attestation/hosts/{}/binding", needs(p::manage_trusted_hosts)},
    {"PUT", "/attestation/hosts/{}/quarantine", needs(p::manage_trusted_hosts)},
    {"POST", "/attestation/simulate", needs(p::configure_host_metadata)},
    {"GET", "/attestation/token-keys", needs(p::read_sts_info)},
    {"POST", "/attestation/token-keys", needs(p::configure_token_conversion_policy)},
    {"DELETE", "/attestation/token-keys/{}", needs(p::configure_token_conversion_policy)},
    {"GET", "/configuration/tpm-cas", needs(p::retrieve_tpm_host_certificates)},
    {"PUT", "/configuration/tpm-cas/{}", needs(p::configure_host_certificates)},
    {"DELETE", "/configuration/tpm-cas/{}", needs(p::configure_host_certificates)},
    {"GET", "/configuration/endorsement-keys", needs(p::retrieve_tpm_host_certificates)},
    {"PUT", "/configuration/endorsement-keys/{}", needs(p::configure_host_certificates)},
    {"DELETE", "/configuration/endorsement-keys/{}", needs(p::configure_host_certificates)},
    {"GET", "/configuration/denials", needs(p::retrieve_tpm_host_certificates)},
    {"PUT", "/configuration/denials/{}", needs(p::configure_host_certificates)},
    {"DELETE", "/configuration/denials/{}", needs(p::configure_host_certificates)},
    {"GET", "/configuration/settings", needs(p::retrieve_tpm_host_certificates)},
    {"PUT", "/configuration/settings/{}", needs(p::configure_host_certificates)},
    {"DELETE", "/configuration/settings/{}", needs(p::configure_host_certificates)},
    {"GET", "/configuration/base-images", needs(p::retrieve_host_metadata)},
    {"PUT", "/configuration/base-images/{}", needs(p::configure_host_metadata)},
    {"DELETE", "/configuration/base-images/{}", needs(p::configure_host_metadata)},
    {"GET", "/configuration/key-providers", needs(p::read_kms_trust)},
    {"PUT", "/configuration/key-providers/{}", needs(p::manage_kms_trust)},
    {"DELETE", "/configuration/key-providers/{}", needs(p::manage_kms_trust)},
    {"GET", "/configuration/host-groups", needs(p::read_kms_trust)},
    {"PUT", "/configuration/host-groups/{}", needs(p::manage_kms_trust)},
    {"DELETE", "/configuration/host-groups/{}", needs(p::manage_kms_trust)},
    {"GET", "/kms/host-groups", needs(p::read_kms_trust)},
    {"POST", "/kms/host-groups", needs(p::manage_kms_trust)},
    {"GET", "/kms/host-groups/{}", needs(p::read_kms_trust)},
    {"PATCH", "/kms/host-groups/{}", needs(p::manage_kms_trust)},
    {"DELETE", "/kms/host-groups/{}", needs(p::manage_kms_trust)},
    {"GET", "/kms/providers/{}/status", needs(p::read_kms_trust)},
    {"GET", "/kms/providers/{}/uses", needs(p::read_kms_trust)},
    {"POST", "/kms/providers/{}/primary-key", needs(p::manage_kms_trust)},
    {"POST", "/kms/providers/{}/primary-keys/confirm-backup", needs(p::manage_kms_trust)},
    {"DELETE", "/kms/providers/{}/primary-keys/{}", needs(p::manage_kms_trust)},
    {"POST", "/kms/providers/{}/client-certificate/promote", needs(p::manage_kms_trust)},
    {"DELETE", "/kms/providers/{}/client-certificate/next", needs(p::manage_kms_trust)},
};

/// Longer bases before those that begin them.
struct table {
  std::string_view base;
  std::span<const privilege_row> rows;
};
constexpr table tables[] = {
    {"/api/vcenter/trusted-infrastructure/trust-authority-clusters/{}", trust_authority},
    {"/api/vcenter/trusted-infrastructure/trusted-clusters/{}", trusted_cluster},
    {"/api/vcenter/trusted-infrastructure", contract},
    {"/api/custos/v1/trust-authority-clusters/{}", our_trust_authority},
    {"/api/custos/v1", ours},
    {"/api", general},
};

/// Without the names of its values and without a slash at the end.
std::string plain_pattern(std::string_view pattern) {
  std::string out;
  bool named = false;
  for (const char c : pattern) {
    named = named && c != '}';
    if (!named)
      out += c;
    named = named || c == '{';
  }
  if (out.ends_with('/'))
    out.pop_back();
  return out;
}

} // namespace

std::optional<requirement> released_requirement(std::string_view method, std::string_view pattern,
                                                std::string_view action) {
  const auto path = plain_pattern(pattern);
  for (const auto& [base, rows] : tables) {
    if (!path.starts_with(base))
      continue;
    const auto rest = std::string_view(path).substr(base.size());
    std::optional<requirement> otherwise;
    for (const auto& one : rows) {
      if (one.method != method || one.path != rest)
        continue;
      if (!one.action.empty() && one.action == action)
        return one.needed;
      if (one.action.empty())
        otherwise = one.needed;
    }
    if (otherwise)
      return otherwise;
  }
  return std::nullopt;
}

} // namespace custos::coordinator
