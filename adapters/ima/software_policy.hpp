#pragma once
// The fixed policy that `custos-host software on` puts into the initramfs. Pure.

#include "adapters/ima/ima.hpp"

namespace custos::ima {

/// The SHA-256 digest of packaging/software/policy-1.
inline constexpr std::string_view software_policy_sha256 =
    "0df5e656936f839b9bc86395150885a441261cd6d49b90d574ecbed1944fdaa9";

/// Returns whether the entry is the script that has loaded the policy.
bool is_policy_marker(const entry& e);
/// Returns whether the entry is a file other than a kernel or a module. Under Secure Boot, the
/// kernel measures those even without a policy.
bool is_program(const entry& e);
/// Returns whether the first bytes of a log have the marker. They may end within an entry.
bool has_policy_marker(byte_view beginning);

} // namespace custos::ima
