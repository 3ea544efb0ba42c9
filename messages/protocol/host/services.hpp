#pragma once
// Which services a host uses, as documents: what the coordinator sends, the host keeps and shows,
// and both compare by fingerprint. Pure.
//
//   {"coordinator", "revision", "attestation": [SERVICE], "kms": [SERVICE]}
//   SERVICE: {"service", "address": {"hostname", "port"}, "trusted_CA": {"cert_chain": [PEM]},
//             "group"}

#include "adapters/json/json.hpp"
#include "messages/error.hpp"
#include "messages/host_services.hpp"

#include <boost/json/fwd.hpp>
#include <string>
#include <string_view>

namespace custos::host {

inline constexpr std::size_t services_max = 64; ///< in each list

/// "https://host:port", the port only if it is not 443.
std::string url_of(const used_service& s);

/// Reads `address` ({"hostname", "port": 443 if unset}), `trusted_CA` and `group`; certificates
/// come out in one form, one after another. Errors name the field.
result<used_service> read_used_service(json::object& o);
boost::json::object service_object(const used_service& s);

/// A change: either list may be missing. What a host shows can be sent: what else it tells
/// (config_store.hpp) is passed over.
result<apply_host_services> read_apply(std::string_view document);
/// The whole, where a list that is missing is empty.
result<host_services> read_services(std::string_view document);
/// Canonical JSON.
std::string apply_document(const apply_host_services& a);
std::string services_document(const host_services& s);

/// SHA-256 of the canonical JSON, hex: of one service; of {"attestation", "kms"}. Who applied them
/// and in which revision makes no difference.
std::string fingerprint_of(const used_service& s);
std::string services_fingerprint(const host_services& s);

/// When to attest again: at 3/4 of the token's life, less up to a tenth of it by `jitter` (0-255),
/// so that a fleet that booted together does not come back together. A life of more than 30 days
/// counts as 30 days. Unix seconds.
std::int64_t refresh_at(std::int64_t now, std::int64_t expires, std::uint8_t jitter);
/// Seconds to wait after `failures` attempts in a row that failed: 1, 2, 4 ... 300, jittered by
/// half.
std::uint32_t back_off_s(std::uint32_t failures, std::uint8_t jitter);

} // namespace custos::host
