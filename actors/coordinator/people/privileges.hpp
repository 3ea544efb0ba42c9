#pragma once
// What callers of the coordinator may do: privileges, and the roles that bundle them. What an
// operation takes is said in its row (api/operations.hpp). Pure.

#include <array>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

/// Those of the contract by their names there, and ours for what it does not have. They are stored
/// and told by name.
enum class privilege : std::uint8_t {
  manage_kms_trust,
  read_kms_trust,
  configure_host_certificates,
  configure_host_metadata,
  retrieve_host_metadata,
  retrieve_tpm_host_certificates,
  manage_attesting_sso,
  read_attesting_sso,
  configure_token_conversion_policy,
  manage_trusted_hosts,
  read_trusted_hosts,
  read_sts_info,
  read_tpm,
  unseal_tpm,
  read_inventory,
  manage_inventory,
  read_audit,
  read_users,
  manage_users,
  back_up,
  approve_hosts,
};
inline constexpr std::size_t privileges = static_cast<std::size_t>(privilege::approve_hosts) + 1;

/// "TrustedAdmin.ManageKMSTrust", "Host.Tpm.Read", "Custos.ReadAudit".
std::string_view to_string(privilege p);
/// Returns a sentence about what the privilege allows.
std::string_view description_of(privilege what);
std::optional<privilege> privilege_of(std::string_view name);

class privilege_set {
public:
  constexpr privilege_set() = default;
  constexpr privilege_set(std::initializer_list<privilege> all) {
    for (const auto p : all)
      add(p);
  }
  constexpr void add(privilege p) { bits_ |= bit(p); }
  constexpr void add(const privilege_set& other) { bits_ |= other.bits_; }
  [[nodiscard]] constexpr bool has(privilege p) const { return (bits_ & bit(p)) != 0; }
  [[nodiscard]] constexpr bool empty() const { return bits_ == 0; }
  [[nodiscard]] std::vector<privilege> list() const;
  friend constexpr bool operator==(const privilege_set&, const privilege_set&) = default;

private:
  static constexpr std::uint32_t bit(privilege p) { return 1U << static_cast<unsigned>(p); }
  static_assert(privileges <= 32);
  std::uint32_t bits_ = 0;
};

struct built_in_role {
  std::string_view name;
  std::string_view description;
  privilege_set may;
};
inline constexpr std::string_view trusted_admin_role = "TrustedAdmin";
inline constexpr std::string_view auditor_role = "Auditor";
/// A site may have defined a role "Operator", but none with a colon.
inline constexpr std::string_view operator_role = "Custos:Operator";
/// TrustedAdmin, NoTrustedAdmin, Auditor, Custos:Operator.
std::span<const built_in_role> built_in_roles();
/// Of a built-in role; nothing for another name.
std::optional<privilege_set> built_in_privileges(std::string_view role);

/// Returns the built-in role for "administrator", "operator" or "auditor", or else an empty text.
std::string_view role_of_word(std::string_view word);
/// Returns the one of these three words whose role has exactly these privileges, or an empty text.
std::string_view word_of_privileges(privilege_set may);

/// What an operation takes of its caller.
struct requirement {
  enum class kind : std::uint8_t {
    nothing,   ///< it judges callers itself
    a_caller,  ///< whoever is known
    privileged ///< `what`
  };
  constexpr requirement() = default;
  constexpr requirement(privilege its) : what(its) {} // NOLINT: rows name a privilege
  constexpr explicit requirement(kind its) : how(its) {}

  kind how = kind::privileged;
  privilege what = privilege::manage_kms_trust;
  bool admits_operators = false; ///< privilege::approve_hosts is enough, too.
};

/// Returns the requirement that this privilege or privilege::approve_hosts meets.
constexpr requirement or_operator(privilege what) {
  requirement out(what);
  out.admits_operators = true;
  return out;
}

inline constexpr requirement judges_callers{requirement::kind::nothing};
inline constexpr requirement any_caller{requirement::kind::a_caller};

} // namespace custos::coordinator
