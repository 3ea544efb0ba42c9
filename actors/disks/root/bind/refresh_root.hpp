#pragma once
// `custos-host refresh-root`. Thread rule: one thread, blocking.

#include "actors/disks/root/check/boot_checks.hpp"

namespace custos::root {

/// Brings the headers of all bound volumes up to date. Returns the exit code of the last step that
/// failed.
result<int> refresh_volumes(check_request& request);

/// Brings the headers of all bound volumes up to date, and then checks the next boot. Returns
/// exit_not_yet for as long as the initramfs lacks the host's current name or trusted certificates.
result<int> refresh(check_request request);

} // namespace custos::root
