#pragma once
// `custos-host refresh-root`. Thread rule: one thread, blocking.

#include "actors/disks/root/check/boot_checks.hpp"

#include <functional>

namespace custos::root {

/// Prints an error and returns its exit code.
using error_printer = std::function<int(const error&)>;

/// Brings the headers of all bound volumes up to date. Returns the exit code of the last step that
/// failed.
result<int> refresh_volumes(check_request& request, const error_printer& complain);

/// Brings the headers of all bound volumes up to date, and then checks the next boot. Returns
/// exit_not_yet for as long as the initramfs lacks the host's current name or trusted certificates.
result<int> refresh(check_request request, const error_printer& complain);

} // namespace custos::root
