#pragma once
// The logs of the boot that evidence holds, and what follows from them. Thread rule: pure but for
// the files.

#include "adapters/crypto/crypto.hpp"
#include "messages/bytes.hpp"
#include "messages/error.hpp"
#include "messages/protocol/host/log_limits.hpp"

#include <cstdint>
#include <filesystem>
#include <vector>

namespace custos::host {

/// The boot event log. Errors say what an administrator can do; errc::not_found, errc::forbidden,
/// errc::too_large, errc::io_failure.
result<bytes> read_event_log(const std::filesystem::path& file);

/// What evidence without a boot event log means, and what to do.
inline constexpr const char* no_event_log =
    "the kernel has no boot event log of the firmware: only images that know their PCRs by value "
    "match. Turn Secure Boot on (some clouds log nothing without it), and see that securityfs is "
    "mounted on /sys/kernel/security";

/// What systemd measured, up to its last whole record; empty if `file` is empty or there is none.
/// Errors: errc::forbidden, errc::too_large, errc::io_failure.
result<bytes> read_os_log(const std::filesystem::path& file);

/// Which of the TPM's active banks to quote. `named` by the node's challenge; a node of format 1
/// names none, and wants all but SHA-1. A bank that no event of the firmware's log has a digest of
/// is left out: nobody could judge it. Without such a log, or if that left nothing, all that are
/// named.
std::vector<crypto::hash_alg> banks_to_quote(const std::vector<crypto::hash_alg>& active,
                                             const std::vector<std::uint16_t>& named,
                                             byte_view event_log);

} // namespace custos::host
